package match_test

import (
	"fmt"
	"maps"
	"runtime"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

func accountName(name string) EntityName { return EntityName{Kind: AccountEntity, Name: name} }

// tiersOfAccountsFile has the tiers of accountsFile.
func tiersOfAccountsFile() string {
	tiers, _, _ := strings.Cut(accountsFile, "accounts:")
	return tiers
}

// describeMatch returns all that a Set says about a request.
func describeMatch(s *Set, req limit.Request) string {
	var m Matches
	text := fmt.Sprintln(s.Match(&req, &m), s.AccountOf(&req))
	for _, w := range m.Winners {
		text += fmt.Sprintf("%s %+v %q\n", w.Rule.FullName(), w.Rule.Spec, w.Counter)
	}
	explanation, err := explain.Request(s, &req)
	return text + fmt.Sprintln(explanation, err)
}

// A customer gets the same limits and keeps the same body, whichever other customers come and go. In a Set with only
// that customer, it has nobody to share with.
func TestLawSharedCustomersMatchAsIfAlone(t *testing.T) {
	longtest.Checks(t, 30)
	plans := parseAccounts(t, tiersOfAccountsFile())
	keys := []string{"a", "b", "c"}
	accounts := []string{"acme", "solo", `"account":"`, "é <"}
	accountBodies := []string{
		`{"tier":"pro"}`, `{"tier":"internal"}`, `{"tier":"pro","billing_day":17}`,
		`{"tier":"pro","overrides":{"monthly":{"limit":40,"until":"2027-01-01T00:00:00Z"}}}`,
	}
	clientBodies := []string{
		`{"account":%s,"rules":[]}`, `{"tier":"internal","account":%s,"rules":[]}`, `{"tier":"pro","rules":[]}%.0s`,
		`{"account":%s,"overrides":{"rate":{"limit":4,"until":"2027-01-01T00:00:00Z"}},"rules":[]}`,
		`{"account":%s,"rules":[{"name":"own","algorithm":"sliding_window_counter","limit":5,"window":"1h"}]}`, // has a warning
	}
	rapid.Check(t, func(t *rapid.T) {
		set, bodies := plans, map[EntityName][]byte{}
		for range 12 {
			account := rapid.SampledFrom(accounts).Draw(t, "account")
			name, body := accountName(account), []byte(rapid.SampledFrom(accountBodies).Draw(t, "body"))
			if rapid.Bool().Draw(t, "key") {
				name = clientName(rapid.SampledFrom(keys).Draw(t, "id"))
				body = fmt.Appendf(nil, rapid.SampledFrom(clientBodies).Draw(t, "body"), schema.Encode(account))
			}
			if rapid.IntRange(0, 5).Draw(t, "delete") == 0 {
				body = nil
			}
			bodies[name] = body
			set = changed(t, set, map[EntityName][]byte{name: body})
		}
		for _, key := range keys {
			req := keyIn(key, rapid.SampledFrom(accounts).Draw(t, "attribute"), "")
			alone := changed(t, plans, map[EntityName][]byte{clientName(key): bodies[clientName(key)]})
			account := accountName(alone.AccountOf(&req))
			alone = changed(t, alone, map[EntityName][]byte{account: bodies[account]})
			for _, name := range []EntityName{clientName(key), account} {
				if changes := diff.Entity(name, alone, set); len(changes) > 0 {
					t.Fatalf("other customers cause %v", changes)
				}
			}
			for _, now := range []time.Time{overrideEnd.Add(-time.Second), overrideEnd} {
				if got, want := describeMatch(set.At(now), req), describeMatch(alone.At(now), req); got != want {
					t.Fatalf("%s at %v:\n%s\nalone:\n%s", key, now, got, want)
				}
			}
		}
	})
}

// A body is checked even if it differs from that of another client only in its account.
func TestTheAccountOfASharedBodyIsChecked(t *testing.T) {
	withAccount := func(account string) []byte { return []byte(`{"account":"` + account + `","rules":[]}`) }
	set := changed(t, new(Set), map[EntityName][]byte{clientName("a"): withAccount("acme")})
	for _, account := range []string{"", " ", "\xff", "\n", `\`, `x","tier":"gone`, strings.Repeat("x", limit.MaxKeyBytes+1)} {
		changes := map[EntityName][]byte{clientName("b"): withAccount(account)}
		got, gotErr := set.With(changes)
		want, wantErr := new(Set).With(changes)
		if fmt.Sprint(gotErr) != fmt.Sprint(wantErr) || gotErr == nil && diff.Entity(clientName("b"), want, got) != nil {
			t.Errorf("%.20q: got %v, want %v", account, gotErr, wantErr)
		}
	}
}

// After overrides have ended, a Set tells other regions what a Set without those overrides would.
func TestLawEndedOverridesAreAsIfRemoved(t *testing.T) {
	longtest.Checks(t, 30)
	plans := parseAccounts(t, tiersOfAccountsFile())
	at := func(hour int) time.Time { return overrideEnd.Add(time.Duration(hour) * time.Hour) }
	describe := func(s *Set) string {
		limits := map[uint64]int64{}
		for l := range s.GlobalLimits() {
			limits[l.Digest] = l.Rule.Limit
		}
		return fmt.Sprint(limits, s.GlobalDigest(), s.HasOverrides(), s.HasTemporaryOverrides())
	}
	rapid.Check(t, func(t *rapid.T) {
		now := rapid.IntRange(0, 4).Draw(t, "now")
		all, active := map[EntityName][]byte{}, map[EntityName][]byte{}
		for i, end := range rapid.SliceOfN(rapid.IntRange(1, 4), 0, 5).Draw(t, "ends") {
			name := accountName(fmt.Sprint("a", i))
			all[name] = fmt.Appendf(nil, `{"tier":"pro","overrides":{"monthly":{"limit":40,"until":%q}}}`, at(end).Format(time.RFC3339))
			if now < end {
				active[name] = all[name]
			}
		}
		if got, want := describe(changed(t, plans, all).At(at(now))), describe(changed(t, plans, active)); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	})
}

func TestOverridesOfOneClientEndOneByOne(t *testing.T) {
	set := parsef(t, `
tiers: {default: [%s, %s, %s]}
clients: {key: {overrides: {a: {limit: 2, until: %q}, b: {limit: 2, until: %q}, c: {limit: 2}}}}`,
		hourly("a", 1), hourly("b", 1), hourly("c", 1), overrideEnd.Add(time.Hour).Format(time.RFC3339), overrideEnd.Format(time.RFC3339))
	for after, want := range map[time.Duration]string{
		-1:        "default/a=2, default/b=2, default/c=2",
		0:         "default/a=2, default/b=1, default/c=2",
		time.Hour: "default/a=1, default/b=1, default/c=2",
	} {
		if got := limitsOfRequest(set.At(overrideEnd.Add(after)), keyIn("key", "", "")); got != want {
			t.Errorf("after %v: got %q, want %q", after, got, want)
		}
	}
}

// A check calls At, so At must not visit the customers.
func TestEndingManyOverridesIsCheap(t *testing.T) {
	for _, apart := range []time.Duration{0, time.Second} {
		var clients strings.Builder
		for i := range longtest.Size(500, 20_000) {
			until := overrideEnd.Add(-time.Duration(i) * apart).Format(time.RFC3339)
			fmt.Fprintf(&clients, "  c%d: {overrides: {r: {limit: %d, until: %q}}}\n", i, i+2, until)
		}
		set := parsef(t, "tiers: {default: [%s]}\nclients:\n%s", hourly("r", 1), &clients)
		var later *Set
		if bytes := allocatedBy(func() { later = set.At(overrideEnd) }); bytes > 16<<10 {
			t.Errorf("ending overrides that are %v apart allocates %d bytes", apart, bytes)
		}
		if got := limitsOfRequest(later, keyIn("c0", "", "")); got != "default/r=1" || later.HasOverrides() {
			t.Errorf("got %q", got)
		}
	}
}

// customerEntries have the fields of the nth account.
var customerEntries = map[string]func(n int) string{
	"plan":         func(int) string { return "tier: pro" },
	"billing day":  func(n int) string { return fmt.Sprintf("tier: pro, billing_day: %d", n%28+1) },
	"own override": func(n int) string { return fmt.Sprintf("tier: pro, overrides: {monthly: {limit: %d}}", n+1) },
}

// customersFile returns a file with accounts that have one key each.
func customersFile(customers int, entry func(n int) string) string {
	var accounts, clients strings.Builder
	for n := range customers {
		fmt.Fprintf(&accounts, "  acct_%d: {%s}\n", n, entry(n))
		fmt.Fprintf(&clients, "  key_%d: {account: acct_%[1]d}\n", n)
	}
	return tiersOfAccountsFile() + "accounts:\n" + accounts.String() + "clients:\n" + clients.String()
}

func liveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // for pools
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// retainedBy returns the size of the Set that build returns.
func retainedBy(build func() *Set) int {
	set := build()
	with := liveBytes()
	runtime.KeepAlive(set)
	return with - liveBytes()
}

func TestCustomersOnAPlanAreSmall(t *testing.T) {
	const customers, maxBytes = 3000, 320
	file := customersFile(customers, customerEntries["billing day"])
	bodies := maps.Collect(parse(t, file).Entities())
	for source, build := range map[string]func() *Set{
		"a file":  func() *Set { return parse(t, file) },
		"changes": func() *Set { return changed(t, new(Set), bodies) },
	} {
		if each := retainedBy(build) / customers; each > maxBytes {
			t.Errorf("a customer from %s takes %d bytes; at most %d are allowed", source, each, maxBytes)
		}
	}
}

// BenchmarkCustomers reads 99,000 accounts with one key each, and reports the memory that the Set keeps.
func BenchmarkCustomers(b *testing.B) {
	const customers = 99_000
	for name, entry := range customerEntries {
		b.Run(name, func(b *testing.B) {
			file := customersFile(customers, entry)
			b.ReportAllocs()
			for b.Loop() {
				parse(b, file)
			}
			b.ReportMetric(float64(retainedBy(func() *Set { return parse(b, file) }))/customers, "B/customer")
		})
	}
}
