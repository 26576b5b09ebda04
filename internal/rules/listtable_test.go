package rules

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

func TestLawTableEqualsSeparateEntries(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	ip := func() string {
		if random.IntN(3) == 0 {
			return fmt.Sprintf("::ffff:10.0.0.%d", random.IntN(256))
		}
		return fmt.Sprintf("2001:db8:%x::%x", random.IntN(500), random.IntN(4))
	}
	key := func() string { return fmt.Sprint("k", random.IntN(2000)) }
	var entries []ListEntry
	for i := range maxShortList * 3 / 4 {
		until := listNow.Add(time.Duration(random.IntN(100)-30) * time.Second)
		entries = append(entries, ListEntry{IP: ip() + []string{"", "/128", "/127", "/47"}[i%4], Until: until},
			ListEntry{Client: key(), Until: until, Secret: i%2 == 0})
	}
	table := parseList(t, BlockedEntity, entries...)
	separate, err := new(Set).With(maps.Collect(table.Entities()))
	if err != nil || table.Lists().Table(BlockedEntity) == nil {
		t.Fatal("there is no table, or", err)
	}
	namer := customer.NewNamer(HashedNames, [16]byte{1})
	for name, derive := range map[string]func(*Set) *Set{
		"any case":   (*Set).IgnoringPathCase,
		"wide":       (*Set).WithWideHosts,
		"no secrets": (*Set).WithoutSecretClients,
		"hashed":     func(s *Set) *Set { return s.HashingNames(namer) },
		"prefix":     func(s *Set) *Set { return s.WithIPv6Prefix(128) },
	} {
		a, b := derive(table), derive(separate)
		if string(a.LimitsJSON()) != string(b.LimitsJSON()) || len(diff.Sets(table, a)) != len(diff.Sets(separate, b)) {
			t.Errorf("%s: the entries differ: %v", name, diff.Sets(a, b))
		}
		for range 300 {
			req := limit.Request{Key: key(), IP: netip.MustParseAddr(ip()), Secret: true}
			if got, want := a.Lists().Listing(&req, listNow), b.Lists().Listing(&req, listNow); !got.Entry.Until.Equal(want.Entry.Until) {
				t.Fatalf("%s: %+v: got %+v, want %+v", name, req, got, want)
			}
		}
	}
}

func TestExplicitIPv6PrefixIsExact(t *testing.T) {
	prefix := netip.MustParseAddr("2001:db8::")
	for _, ip := range []string{"2001:db8::10/128", "2001:db8::/120"} {
		blocked, exempt := parseList(t, BlockedEntity, ListEntry{IP: ip}), parseList(t, ExemptEntity, ListEntry{IP: ip})
		for addr, want := range map[string]EntityKind{"2001:db8::10": "blocked,exempt", "2001:db8::999": ",", "2001:db8::": "blocked,"} {
			req := limit.Request{Key: "ip:2001:db8::", IP: netip.MustParseAddr(addr)}
			requests.MaskIP(&req, prefix)
			if got := blocked.Lists().Listing(&req, listNow).Kind + "," + exempt.Lists().Listing(&req, listNow).Kind; got != want {
				t.Errorf("%s in %s: got %q, want %q", addr, ip, got, want)
			}
		}
	}
}
