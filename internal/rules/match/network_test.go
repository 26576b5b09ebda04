package match_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// fileOf returns a rule file in which each client has a rule named after its index.
func fileOf(ids ...string) string {
	clients := map[string]any{}
	for i, id := range ids {
		clients[id] = map[string]any{"rules": []any{map[string]any{
			"name": fmt.Sprintf("c%d", i), "algorithm": "token_bucket", "limit": 1, "window": "1s",
		}}}
	}
	file, _ := json.Marshal(map[string]any{"tiers": map[string]any{"default": []any{}}, "clients": clients})
	return string(file)
}

func TestRulesForAddresses(t *testing.T) {
	one := netip.MustParseAddr("192.0.2.1")
	for _, tt := range []struct {
		id      string // of the only client
		req     limit.Request
		applies bool
	}{
		{"ip:192.0.2.1", limit.Request{Key: "ip:192.0.2.1", IP: one}, true},
		{"192.0.2.1", limit.Request{Key: "ip:192.0.2.1", IP: one}, true},
		{"192.0.2.1", limit.Request{Key: "ip:192.0.2.2"}, false},
		{"IP:192.0.2.1", limit.Request{Key: "ip:192.0.2.1"}, true},
		{"::ffff:192.0.2.3", limit.Request{Key: "ip:192.0.2.3"}, true},
		{"ip:::ffff:c000:203", limit.Request{Key: "ip:192.0.2.3"}, true},
		{"192.0.2.0/24", limit.Request{Key: "ip:192.0.2.255"}, true},
		{"192.0.2.7/24", limit.Request{Key: "ip:192.0.2.255"}, true},
		{"192.0.2.0/24", limit.Request{Key: "ip:192.0.3.0"}, false},
		{"0.0.0.0/0", limit.Request{Key: "ip:192.0.3.0"}, true},
		{"0.0.0.0/0", limit.Request{Key: "ip:2001:db8::"}, false},
		{"ip:2001:db8::1", limit.Request{Key: "ip:2001:db8::"}, true}, // a key contains only the prefix
		{"[2001:DB8:0:0:1::1]", limit.Request{Key: "ip:2001:db8::"}, true},
		{"2001:db8::1", limit.Request{Key: "ip:2001:db8:0:1::"}, false},
		{"2001:db8::/32", limit.Request{Key: "ip:2001:db8:ffff::"}, true},
		{"2001:db8::/96", limit.Request{Key: "ip:2001:db8::"}, true},

		// Callers of /v1/check name their clients as they like.
		{"192.0.2.0/24", limit.Request{Key: "192.0.2.1"}, true},
		{"192.0.2.0/24", limit.Request{Key: "192.0.2.1", IP: one}, true},
		{"2001:db8::1", limit.Request{Key: "2001:DB8::2", IP: netip.MustParseAddr("2001:db8::")}, true},
		{"192.0.2.1:80", limit.Request{Key: "192.0.2.1:80"}, true},
		{"192.0.2.1:80", limit.Request{Key: "192.0.2.1:81"}, false},
		{"192.0.2.1:80", limit.Request{Key: "ip:192.0.2.1"}, false},
		{"cafe", limit.Request{Key: "cafe"}, true},

		// A client that chooses its key must not choose the rules of a network.
		{"192.0.2.0/24", limit.Request{Key: "192.0.2.9", IP: one}, false},
		{"192.0.2.0/24", limit.Request{Key: "192.0.2.1", IP: one, Claimed: true}, false},
		{"192.0.2.0/24", limit.Request{Key: "IP:192.0.2.9", IP: one}, false},
		{"192.0.2.0/24", limit.Request{Key: "alice", IP: one}, false},
	} {
		s := parse(t, fileOf(tt.id))
		if got := ruleName(match(t, s, tt.req)); (got == "/c0") != tt.applies {
			t.Errorf("an entry for %q, a request %+v: rule %q", tt.id, tt.req, got)
		}
		if x, _ := explain.Request(s, &tt.req); (x.Client == tt.id) != tt.applies || len(x.Rules) > 0 != tt.applies {
			t.Errorf("an entry for %q, a request %+v: explained by %+v", tt.id, tt.req, x)
		}
	}
}

// Clients under one entry have separate counters.
func TestNetworkHasACounterForEachClient(t *testing.T) {
	s := parse(t, fileOf("192.0.2.0/24"))
	a, b := match(t, s, limit.Request{Key: "ip:192.0.2.1"}), match(t, s, limit.Request{Key: "ip:192.0.2.2"})
	if a.Rule != b.Rule || string(a.Counter) == string(b.Counter) {
		t.Errorf("two clients are counted by %+v and %+v", a, b)
	}
}

// The tier of an entry applies to all clients in its network.
func TestNetworkHasATier(t *testing.T) {
	s := parse(t, "tiers: {default: [], free: [{name: a, algorithm: token_bucket, limit: 1, window: 1s}]}\nclients: {192.0.2.0/24: {tier: free}}")
	if got := ruleName(match(t, s, limit.Request{Key: "ip:192.0.2.1"})); got != "free/a" {
		t.Errorf("rule %q", got)
	}
}

func TestIPv6Prefix(t *testing.T) {
	s := parse(t, fileOf("ip:2001:db8:0:ff::1", "2001:db8::/96")).WithIPv6Prefix(56)
	for key, want := range map[string]string{
		"ip:2001:db8::": "/c1", "ip:2001:db8:0:1::": "/c1", "ip:2001:db8:0:100::": "",
	} {
		if got := ruleName(match(t, s, limit.Request{Key: key})); got != want {
			t.Errorf("%s has the rule %q, want %q", key, got, want)
		}
	}
	if w := s.Warnings(); len(w) != 1 || !strings.Contains(w[0], "is for 2001:db8::/56, and so is the client") {
		t.Errorf("warnings: %q", w)
	}
	next := changed(t, s, map[EntityName][]byte{clientName("x"): []byte(`{"rules":[]}`)})
	if got := ruleName(match(t, next, limit.Request{Key: "ip:2001:db8:0:1::"})); got != "/c1" {
		t.Errorf("after a change the rule is %q", got)
	}
}

// A PUT request with an entry that never applies is refused. In a file it is only a warning, so
// that nodes start.
func TestNetworkProblems(t *testing.T) {
	const twice, unread = "is for 192.0.2.1/32, and so is the client", "is not an IP address or network; write it like 192.0.2.1, "
	body := []byte(`{"rules":[]}`)
	for _, tt := range []struct{ first, second, problem string }{
		{"192.0.2.1", "ip:192.0.2.1", ""}, // both are keys: one from a header, one made by the server
		{"192.0.2.1", "IP:192.0.2.1", twice},
		{"ip:192.0.2.1", "::ffff:192.0.2.1/128", twice},
		{"192.0.2.1", "192.0.2.0/24", ""},
		{"a", "192.0.2.*", unread},
		{"a", "192.0.2.0/255.255.255.0", unread},
		{"a", "192.0.2.0/33", unread},
		{"a", "192.0.2.1-192.0.2.9", unread},
		{"a", "192.0.2.", unread},
		{"a", "192.0.2.001", unread},
		{"a", "192.0.2.0/24, 198.51.100.0/24", unread},
		{"a", "2001:db8::/129", unread},
		{"a", "2001:db8::*", unread},
		{"a", "\u201ccust_42\u201d", "literal quotes; remove them"},
		{"a", "'192.0.2.1'", "literal quotes; remove them"},
		{"a", "2001:db8::1 2001:db8::2", unread},
		{"a", "ip:alice", unread},
		{"a", "ip:192.0.2.1:80", unread},
		{"a", "1.2.840.113549", ""},
		{"a", "1.2.3-4", ""},
	} {
		file := fileOf(tt.first, tt.second)
		s := parse(t, file)
		invalid := s.Check()
		_, refused := parse(t, fileOf(tt.first)).With(map[EntityName][]byte{clientName(tt.second): body})
		changed(t, s, map[EntityName][]byte{clientName(tt.second): body}) // it existed before
		warnings := strings.Join(s.Warnings(), "\n")
		if tt.problem == "" {
			if invalid != nil || refused != nil || warnings != "" {
				t.Errorf("%q beside %q: %v, %v, %q", tt.second, tt.first, invalid, refused, warnings)
			}
			continue
		}
		for what, got := range map[string]string{"Check": fmt.Sprint(invalid), "With": fmt.Sprint(refused), "Warnings": warnings} {
			if !strings.Contains(got, tt.problem) {
				t.Errorf("%q beside %q: %s says %q, want %q", tt.second, tt.first, what, got, tt.problem)
			}
		}
		if err := s.Check(clientName("absent"), tierName("default")); err != nil {
			t.Errorf("%q beside %q is held against others: %v", tt.second, tt.first, err)
		}
		if !strings.HasPrefix(fmt.Sprint(refused), clientName(tt.second).String()+":1:1: ") {
			t.Errorf("the problem of %q is %v", tt.second, refused)
		}
	}
}

// The entry for the request's exact key applies, or else that of the smallest network with its
// address.
func TestLawMostSpecificNetwork(t *testing.T) {
	address := rapid.Custom(func(t *rapid.T) netip.Addr {
		b := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 128}), 16, 16).Draw(t, "bytes")
		if rapid.Bool().Draw(t, "IPv4") {
			return netip.AddrFrom4([4]byte(b[:4]))
		}
		b[0] = 0x20
		return netip.AddrFrom16([16]byte(b))
	})
	applied := 0
	rapid.Check(t, func(t *rapid.T) {
		bits := rapid.SampledFrom([]int{64, 64, 56, 24, 128}).Draw(t, "bits of a key")
		entries := map[string]netip.Prefix{}
		for range rapid.IntRange(0, 8).Draw(t, "entries") {
			a := address.Draw(t, "address")
			length := a.BitLen()
			if rapid.Bool().Draw(t, "network") {
				length = rapid.IntRange(0, a.BitLen()).Draw(t, "length")
			}
			p := netip.PrefixFrom(a, length)
			entries[spell(t, p)] = p
		}
		s := parse(t, fileOf(slices.Collect(maps.Keys(entries))...)).WithIPv6Prefix(bits)
		for range 8 {
			client := address.Draw(t, "client")
			if client.Is6() {
				p, _ := client.Prefix(bits)
				client = p.Addr()
			}
			req := limit.Request{Key: "ip:" + client.String(), IP: client}
			got, best := s.ClientEntryOf(&req), -1
			for id, p := range entries {
				if length := commonBits(p, client, bits); length >= 0 && id != got {
					best = max(best, length)
				}
			}
			p, known := entries[got]
			switch {
			case got == req.Key && known:
			case got == "" && best < 0:
			case known && commonBits(p, client, bits) >= max(best, 0):
				applied++
			default:
				t.Fatalf("%s has the entry %q of %v; another has %d bits", req.Key, got, entries, best)
			}
		}
	})
	if applied == 0 {
		t.Error("no network was ever met")
	}
}

// commonBits returns the length of the network's prefix if the client is in it, or -1.
func commonBits(p netip.Prefix, client netip.Addr, bits int) int {
	if client.Is4() {
		bits = 32
	}
	named := min(p.Bits(), bits)
	if p.Addr().BitLen() != client.BitLen() || !netip.PrefixFrom(p.Addr(), named).Contains(client) {
		return -1
	}
	return named
}

// spell writes a network in one of several common notations.
func spell(t *rapid.T, p netip.Prefix) string {
	text := p.String()
	if rapid.Bool().Draw(t, "masked") {
		text = p.Masked().String()
	}
	if p.Addr().Is4() && rapid.Bool().Draw(t, "mapped") {
		text = fmt.Sprintf("::ffff:%s/%d", p.Addr(), p.Bits()+96)
	}
	if p.IsSingleIP() && rapid.Bool().Draw(t, "without length") {
		text, _, _ = strings.Cut(text, "/")
	}
	if rapid.Bool().Draw(t, "capitals") {
		text = strings.ToUpper(text)
	}
	return rapid.SampledFrom([]string{"", "ip:"}).Draw(t, "prefix") + text
}

// FuzzNetwork checks that a network is the same when it is parsed, formatted and parsed again, and
// that its entry applies to the clients in it.
func FuzzNetwork(f *testing.F) {
	for _, id := range []string{"ip:192.0.2.1", "192.0.2.0/24", "::ffff:1.2.3.4/100", "IP:[2001:db8::1]", "fe80::1%eth0", "64:ff9b::1.2.3.4", "64:ff9b::f9b:1.2.3.4", "1.2.3.4:5", "::/0", "ip:", "cafe", " 1.2.3.4 "} {
		f.Add(id)
	}
	f.Fuzz(func(t *testing.T, id string) {
		p, ok := new(Set).ParseNetwork(id)
		if !ok {
			return
		}
		if again, ok := new(Set).ParseNetwork(p.String()); !ok || again != p || p != p.Masked() {
			t.Fatalf("%q is %v, and that is %v", id, p, again)
		}
		if schema.NameProblem(clientName(id)) != "" {
			return
		}
		s := changed(t, new(Set), map[EntityName][]byte{clientName(id): []byte(`{"rules":[]}`)})
		if got := s.ClientEntryOf(&limit.Request{Key: "ip:" + p.Addr().String()}); got != id {
			t.Fatalf("%v comes under %q, not under %q", p.Addr(), got, id)
		}
	})
}

func TestNoAllocationForAddresses(t *testing.T) {
	s := parse(t, fileOf("192.0.2.0/24", "2001:db8::/32", "198.51.100.1"))
	var m Matches
	for _, key := range []string{"ip:192.0.2.1", "ip:2001:db8::", "ip:203.0.113.1", "198.51.100.1", "cust_42", "203.0.113.9", "12345", "cafe"} {
		req := limit.Request{Key: key}
		if n := testing.AllocsPerRun(100, func() { _ = s.Match(&req, &m) }); n != 0 {
			t.Errorf("%s: %v allocations", key, n)
		}
	}
}
