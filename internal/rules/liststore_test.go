package rules

import (
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// A store's client that is an IPv6 network is banned exactly if an active ban shares an address with the network.
func TestLawBansMatchTheNetworkOfAStoresClient(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	networks := rapid.Custom(func(t *rapid.T) netip.Prefix {
		bytes := [16]byte{0x20, 0x01, 0x0d, 0xb8}
		for _, i := range []int{5, 6, 7, 15} {
			bytes[i] = rapid.ByteRange(0, 1).Draw(t, "byte")
		}
		bits := rapid.SampledFrom([]int{32, 48, 56, 63, 64, 128}).Draw(t, "bits")
		return netip.PrefixFrom(netip.AddrFrom16(bytes), bits).Masked()
	})
	rapid.Check(t, func(t *rapid.T) {
		client := networks.Filter(func(p netip.Prefix) bool { return p.Bits() <= 64 }).Draw(t, "client")
		changes := map[EntityName][]byte{}
		var rows []listtable.Row
		var want, wantListed int
		for _, network := range rapid.SliceOfNDistinct(networks, 0, 5, rapid.ID).Draw(t, "bans") {
			kind := rapid.SampledFrom([]string{"entry", "row", "ended entry", "ended row", "other route"}).Draw(t, "kind")
			e := ListEntry{IP: network.String()}
			switch kind {
			case "ended entry", "ended row":
				e.Until = now.Add(-time.Hour)
			case "other route":
				e.Route = "/other"
			}
			if network.Overlaps(client) && e.Until.IsZero() {
				wantListed++
				if e.Route == "" {
					want++
				}
			}
			if kind == "row" || kind == "ended row" {
				rows = append(rows, rowOf(e))
				continue
			}
			name, body := e.Entity(BlockedEntity)
			changes[name] = body
		}
		set, _ := new(Set).WithLenient(changes)
		set = set.WithListTable(BlockedEntity, listtable.New(rows))
		req := limit.Request{Key: "rl:" + client.String(), Client: client.String(), Route: "GET /"}
		if got := set.Lists().Listing(&req, now); (got.Kind == BlockedEntity) != (want > 0) {
			t.Errorf("got %+v, but %d bans match", got, want)
		}
		if got := set.Lists().BansOf(&req, now); len(got) != wantListed {
			t.Errorf("got %v, want %d bans", got, wantListed)
		}
	})
}

func TestANetworkWithoutBansAllocatesNoMoreThanAKey(t *testing.T) {
	name, body := ListEntry{IP: "2001:db8:1::7"}.Entity(BlockedEntity)
	set, _ := new(Set).WithLenient(map[EntityName][]byte{name: body})
	var m match.Matches
	allocations := func(client string) float64 {
		req := limit.Request{Key: "rl", Client: client}
		return testing.AllocsPerRun(10, func() {
			set.Identify(&req, &m.Customer)
			set.Lists().Match(&req, time.Time{}, &m)
		})
	}
	got, want := allocations("2001:db8:0:100::/56"), allocations("alice")
	if got > want {
		t.Errorf("got %v allocations, want %v", got, want)
	}
}

func TestTheFirstAddressOfASubnetStandsForTheSubnet(t *testing.T) {
	name, body := ListEntry{IP: "2001:db8:0:105::7"}.Entity(BlockedEntity)
	set, _ := new(Set).WithIPv6Prefix(128).WithLenient(map[EntityName][]byte{name: body})
	for client, want := range map[string]EntityKind{"2001:db8:0:105::": BlockedEntity, "2001:db8:0:105::8": "", "2001:db8:0:106::": ""} {
		if got := set.Lists().Listing(&limit.Request{Key: "rl", Client: client}, time.Time{}); got.Kind != want {
			t.Errorf("%s: got %+v", client, got)
		}
	}
}
