package gossip

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"
	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/membership"
)

// someMember generates all members that fit, with texts of any length.
func someMember() *rapid.Generator[membership.Member] {
	return rapid.Custom(func(t *rapid.T) membership.Member {
		text := func(name string, min, max int) string {
			return strings.Repeat(rapid.StringMatching("[ -~]").Draw(t, name), rapid.IntRange(min, max).Draw(t, name+" length"))
		}
		id := text("id", 1, maxID)
		peer := text("peer", 0, maxString)
		http := text("http", 0, min(maxString, maxStrings-len(id)-len(peer)))
		zone := text("zone", 0, min(maxString, max(0, maxStrings-len(id)-len(peer)-len(http)-1)))
		return membership.Member{
			ID:    membership.NodeID(id),
			Boot:  membership.BootID(rapid.Uint64().Draw(t, "boot")),
			State: membership.State(rapid.IntRange(1, 3).Draw(t, "state")),
			Owner: rapid.Bool().Draw(t, "owner"), Names: rapid.Uint8Max(namesMask).Draw(t, "names"),
			Level: rapid.Uint8Max(15).Draw(t, "level"),
			Peer:  peer, HTTP: http, Zone: zone,
			Ring: rapid.Uint64().Draw(t, "ring"), Seq: rapid.Uint64().Draw(t, "seq"),
			Rules: membership.RulesSummary{Version: rapid.Uint64().Draw(t, "rules"), Digest: rapid.Uint64().Draw(t, "digest"), File: rapid.Uint64().Draw(t, "file")},
			List:  rapid.Uint64().Draw(t, "list"), Version: text("version", 0, 2*maxString), Seed: rapid.Uint64().Draw(t, "seed"),
			Secrets: [4]uint32(rapid.SliceOfN(rapid.Uint32(), 4, 4).Draw(t, "secrets")),
		}
	})
}

// fits returns m as others learn it: its version is shortened, and its memory left out, if there is no room.
func fits(m membership.Member) membership.Member {
	m.Version = m.Version[:min(len(m.Version), maxString, maxStrings-len(m.ID)-len(m.Peer)-len(m.HTTP)-zoneSize(m))]
	size := len(m.ID) + len(m.Peer) + len(m.HTTP) + len(m.Version) + 1 + len(m.Zone)
	if size+2 > maxStrings {
		m.Memory = 0
	}
	return m
}

// zoneSize returns how many bytes of the announcement the zone takes.
func zoneSize(m membership.Member) int {
	if m.Zone == "" {
		return 0
	}
	return 1 + len(m.Zone)
}

func TestMetaRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := someMember().Draw(t, "member")
		b, err := encodeMeta(m)
		if err != nil || len(b) > memberlist.MetaMaxSize {
			t.Fatalf("%d bytes, %v", len(b), err)
		}
		got, err := decodeMeta(b)
		if err != nil || got != fits(m) {
			t.Fatalf("got %+v, %v, want %+v", got, err, fits(m))
		}
		if got, err := decodeMeta(append(b, "\x00\x00\x00\x00\x00\x00a later version's fields"...)); err != nil || got != fits(m) {
			t.Fatalf("with further fields: got %+v, %v, want %+v", got, err, fits(m))
		}
		numbers := metaFixed + 3 + len(m.ID) + len(m.Peer) + len(m.HTTP)
		cut := rapid.IntRange(0, len(b)-1).Draw(t, "cut")
		zone := len(b) - zoneSize(m)
		atField := cut >= numbers && cut <= numbers+metaNumbers && (cut-numbers)%8 == 0 || cut == zone-metaTrust || cut == zone
		if _, err := decodeMeta(b[:cut]); (err == nil) != atField {
			t.Fatalf("%d of %d bytes: %v", cut, len(b), err)
		}
	})
}

func TestMetaWithMemory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := someMember().Draw(t, "member")
		without, _ := encodeMeta(m)
		m.Memory = rapid.Uint16Min(1).Draw(t, "memory")
		b, err := encodeMeta(m)
		if err != nil || len(b) > memberlist.MetaMaxSize || !bytes.HasPrefix(b, without) {
			t.Fatalf("%x does not extend %x within the limit: %v", b, without, err)
		}
		if got, err := decodeMeta(b); err != nil || got != fits(m) {
			t.Fatalf("got %+v, %v, want %+v", got, err, fits(m))
		}
	})
}

func TestMetaWithHomePort(t *testing.T) {
	for _, name := range []string{"", "peers"} {
		m := membership.Member{ID: "n1", State: membership.Joining, JoinName: name}
		without, _ := encodeMeta(m)
		m.HomePort = 7703
		b, err := encodeMeta(m)
		if err != nil || !bytes.HasPrefix(b, without) {
			t.Fatalf("%x does not extend %x: %v", b, without, err)
		}
		if got, err := decodeMeta(b); err != nil || got != m {
			t.Errorf("got %+v, %v, want %+v", got, err, m)
		}
	}
}

// Nodes of earlier versions say less, and ignore what is new: all that they decode stays where it is.
func TestMetaOfEarlierVersions(t *testing.T) {
	m := membership.Member{
		ID: "n1", Boot: 1, State: membership.Serving, Peer: "h:1", Seq: 9,
		Rules: membership.RulesSummary{Version: 3, Digest: 4, File: 5}, List: 6, Version: "v1.2.3", Seed: 7, Secrets: [4]uint32{8},
		Zone: "a",
	}
	b, err := encodeMeta(m)
	if err != nil {
		t.Fatal(err)
	}
	m.Zone = ""
	got, err := decodeMeta(b[:len(b)-2])
	if err != nil || got != m {
		t.Errorf("0.4.0: got %+v, %v; want %+v", got, err, m)
	}
	numbers := metaFixed + 3 + len("n1h:1")
	m.Secrets, m.Seed, m.Version, m.List, m.Rules.File = [4]uint32{}, 0, "", 0, 0
	if got, err := decodeMeta(b[:numbers+3*8]); err != nil || got != m {
		t.Errorf("0.1.0: got %+v, %v; want %+v", got, err, m)
	}
}

// memberlist panics if Meta is longer than 512 bytes. Start must refuse it before.
func TestMetaThatDoesNotFitIsRefusedAtStart(t *testing.T) {
	long := func(n int) string { return strings.Repeat("x", n) }
	for name, c := range map[string]struct {
		change func(*membership.Member)
		want   string
	}{
		"no id":                    {func(m *membership.Member) { m.ID = "" }, "id: 0 bytes"},
		"long id":                  {func(m *membership.Member) { m.ID = membership.NodeID(long(129)) }, "id: 129 bytes"},
		"long peer":                {func(m *membership.Member) { m.Peer = long(256) }, "256 bytes"},
		"too much in all":          {func(m *membership.Member) { m.Peer, m.HTTP = long(255), long(255) }, "512"},
		"no room for its later id": {func(m *membership.Member) { m.Peer, m.HTTP = long(255), long(maxStrings-255-len("n1")) }, "512"},
		"no room for its zone":     {func(m *membership.Member) { m.Peer, m.Zone = long(200), long(253) }, "zone: has 253 bytes"},
		"no boot":                  {func(m *membership.Member) { m.Boot = 0 }, "boot"},
	} {
		t.Run(name, func(t *testing.T) {
			m := membership.Member{ID: "n1", Boot: 1, Peer: "h:1"}
			c.change(&m)
			_, err := Start(Config{Self: m, Bind: "127.0.0.1:0"})
			if c.want == "512" {
				c.want = "at most 425 are allowed"
			}
			if err == nil || !strings.Contains(err.Error(), "self: ") || !strings.Contains(err.Error(), c.want) {
				t.Errorf("error %v, want one with %q", err, c.want)
			}
		})
	}
}

func FuzzDecodeMeta(f *testing.F) {
	for _, m := range []membership.Member{
		{ID: "n1", Boot: 1, State: membership.Joining},
		{ID: "n2", Boot: math.MaxUint64, State: membership.Draining, Owner: true, Peer: "10.0.0.1:7702", HTTP: "[::1]:7700", Ring: 9, Seq: 1 << 40, Rules: membership.RulesSummary{Version: 7, Digest: 1 << 63, File: 3}, List: 12, Version: "v0.2.0", Seed: 5, Secrets: [4]uint32{1, 2, 3, 4}},
	} {
		b, err := encodeMeta(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
		f.Add(append(b, 0))
		f.Add(append(b, 1, 'a'))
		f.Add(b[:len(b)-1])
		f.Add(b[:len(b)-metaTrust])
		f.Add(b[:len(b)-metaTrust-1-len(m.Version)-8])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeMeta(b)
		if err != nil || len(b) > memberlist.MetaMaxSize || len(m.ID)+len(m.Peer)+len(m.HTTP)+zoneSize(m) > maxStrings {
			return // memberlist accepts longer ones too
		}
		again, err := encodeMeta(m)
		if err != nil {
			t.Fatalf("%+v does not encode: %v", m, err)
		}
		if got, err := decodeMeta(again); err != nil || got != fits(m) {
			t.Fatalf("%x decodes to %+v, then to %+v, %v", b, m, got, err)
		}
	})
}
