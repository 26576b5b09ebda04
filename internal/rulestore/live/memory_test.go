package live

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// withAccounts returns rules with accounts on one plan that have one key each.
func withAccounts(t testing.TB, customers int) *rules.Set {
	t.Helper()
	var accounts, clients strings.Builder
	for n := range customers {
		fmt.Fprintf(&accounts, "  acct_%d: {tier: pro}\n", n)
		fmt.Fprintf(&clients, "  key_%d: {account: acct_%[1]d}\n", n)
	}
	const tiers = "tiers: {pro: [{name: all, by: [account], algorithm: fixed_window, limit: 1, window: month}]}\n"
	set, err := rules.Parse("rules.yaml", []byte(tiers+"accounts:\n"+accounts.String()+"clients:\n"+clients.String()))
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// savedAccounts returns a data directory with these rules, and the store that has written it.
func savedAccounts(t testing.TB, set *rules.Set) (dir string, s *Store) {
	t.Helper()
	dir = t.TempDir()
	s, _ = keptIn(t, dir)
	if _, err := s.Initialize(set, Birth{}); err != nil {
		t.Fatal(err)
	}
	return dir, s
}

func liveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // for pools
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// retainedBy returns the size of what build returns.
func retainedBy(build func() any) int {
	result := build()
	with := liveBytes()
	runtime.KeepAlive(result)
	return with - liveBytes()
}

func TestCustomersOnAPlanAreSmall(t *testing.T) {
	const customers = 3000
	set := withAccounts(t, customers)
	dir, saved := savedAccounts(t, set)
	for _, c := range []struct {
		what     string
		maxBytes int
		bytes    int
	}{
		{"a restarted store", 750, retainedBy(func() any { s, _ := keptIn(t, dir); return s })},
		{"the configured rules, besides their Set", 10, retainedBy(func() any { return newConfigured(set) })},
		{"a transfer to a new node", 120, retainedBy(func() any { entries, _ := saved.All(); return entries })},
	} {
		if each := c.bytes / customers; each > c.maxBytes {
			t.Errorf("a customer takes %d bytes in %s; at most %d are allowed", each, c.what, c.maxBytes)
		}
	}
	runtime.KeepAlive(saved)
}

// BenchmarkCustomers restarts a store with 99,000 accounts that have one key each, and reports the memory that it keeps.
func BenchmarkCustomers(b *testing.B) {
	const customers = 99_000
	dir, _ := savedAccounts(b, withAccounts(b, customers))
	b.ReportAllocs()
	for b.Loop() {
		keptIn(b, dir)
	}
	b.ReportMetric(float64(retainedBy(func() any { s, _ := keptIn(b, dir); return s }))/customers, "B/customer")
}

// A new store starts from its node's rule file, but ends up with exactly the rules that it was given.
func TestTheFirstLargeMergeSharesTheConfiguredRules(t *testing.T) {
	const customers = largeTransfer/4 + 10
	ownFile := withAccounts(t, customers)
	giver := NewStore("a")
	if _, err := giver.Initialize(withAccounts(t, customers-1), Birth{}); err != nil {
		t.Fatal(err)
	}
	put(t, giver, tier("new"), limits(1))
	put(t, giver, client("key_1"), []byte(`{"tier":"new"}`))
	remove(t, giver, client("key_2"))

	s := NewStore("b")
	s.setOwnFile(ownFile)
	if _, warnings, err := s.Merge(allEntries(giver)); err != nil || len(warnings) > 0 {
		t.Fatal(warnings, err)
	}
	if changes := diff.Sets(giver.Rules(), s.Rules()); len(changes) > 0 {
		t.Errorf("the rules differ: %v", changes)
	}
	if unshared := slices.Collect(s.Rules().ChangedSince(ownFile)); len(unshared) != 5 { // the three changes, a key and its account
		t.Errorf("%d entities are not those of the rule file, want 5", len(unshared))
	}
}
