package rules

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/bans/listtable"
	"github.com/ringlimit/ringlimit/internal/customer/keyname"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// setWithBans returns a Set with separate entries and with rows.
func setWithBans(separate, inTable []ListEntry) *Set {
	bodies := map[EntityName][]byte{}
	for _, e := range separate {
		name, body := e.Entity(BlockedEntity)
		bodies[name] = body
	}
	var rows []listtable.Row
	for _, e := range inTable {
		rows = append(rows, rowOf(e))
	}
	set, _ := new(Set).WithLenient(bodies)
	return set.WithListTable(BlockedEntity, listtable.New(rows))
}

func TestLawBlocksOfEqualsAScan(t *testing.T) {
	addresses := []string{"192.0.2.1", "192.0.2.2", "2001:db8::1", "2001:db8::2", "2001:db8:1::1"}
	ips := append([]string{"192.0.2.0/24", "2001:db8::/48", "2001:db8::/64", "2001:db8::1/128"}, addresses...)
	keys := []string{"ann", "bob", keyname.Hide("ann")}
	optional := func(t *rapid.T, values ...string) string {
		return rapid.OneOf(rapid.Just(""), rapid.SampledFrom(values)).Draw(t, "field")
	}
	entries := rapid.Custom(func(t *rapid.T) ListEntry {
		return ListEntry{IP: optional(t, ips...), Client: optional(t, keys...), Account: optional(t, "acme"), Route: optional(t, "/a")}
	}).Filter(func(e ListEntry) bool { return e.Name() != "" })
	var rows []ListEntry
	for _, name := range slices.Concat(ips, keys) {
		e, _ := schema.ListEntryFor(name)
		rows = append(rows, e)
	}
	rapid.Check(t, func(t *rapid.T) {
		set := setWithBans(rapid.SliceOfN(entries, 0, 8).Draw(t, "entries"), rapid.SliceOfDistinct(rapid.SampledFrom(rows), rapid.ID).Draw(t, "rows"))
		account := optional(t, "acme")
		req := limit.Request{Key: optional(t, "ann", "bob"), Attributes: map[string]string{limit.AccountAttribute: account}}
		req.IP, _ = netip.ParseAddr(optional(t, addresses...))
		var want []ListEntry
		for e := range set.lists.All(BlockedEntity) {
			inNetwork := e.IP == "" || set.Lists().NetworkOfBan(e.IP).Contains(req.IP)
			isKey := slices.Contains([]string{"", req.Key, keyname.Hide(req.Key)}, e.Client)
			if inNetwork && isKey && (e.Account == "" || e.Account == account) {
				want = append(want, e)
			}
		}
		slices.SortFunc(want, func(a, b ListEntry) int { return strings.Compare(a.Name(), b.Name()) })
		if got := set.Lists().BansOf(&req, listNow); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestBlocksOfVisitsNoOtherBan(t *testing.T) {
	allocations := func(bans int) float64 {
		var entries []ListEntry
		for i := range bans {
			entries = append(entries, ListEntry{IP: fmt.Sprintf("10.0.%d.0/24", i)}, ListEntry{IP: fmt.Sprintf("11.0.0.%d", i)})
		}
		set := setWithBans(entries[:bans], entries[bans:])
		req := limit.Request{Key: "ann", IP: netip.MustParseAddr("10.0.0.1")}
		return testing.AllocsPerRun(5, func() { set.Lists().BansOf(&req, listNow) })
	}
	if few, many := allocations(10), allocations(200); many > few+10 {
		t.Errorf("a search takes %v allocations among few bans, and %v among many", few, many)
	}
}
