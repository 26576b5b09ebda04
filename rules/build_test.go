package rules

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	internal "github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

func TestNewCountsClients(t *testing.T) {
	set := MustNew(Tier("free", PerMinute("per-user", 10)), Client("cust_42", "free"))
	if n := internal.Unwrap(set).Clients("free"); n != 1 {
		t.Errorf("the tier has %d clients, want 1", n)
	}
}

func TestNewIsParse(t *testing.T) {
	tokens, calls := PerMinute("tokens", 100_000), PerMinute("calls", 60)
	tokens.Estimate, calls.PerRequest = 2000, true
	built := MustNew(
		Tier("default",
			PerSecond("a", 5).For("POST /x").CountBy("ip", "attribute org"),
			Paced("b", 10, 1500*time.Microsecond, 3),
			Rule{Name: "c", Algorithm: limit.FixedWindow, Calendar: limit.CalendarDay, Timezone: "Europe/Berlin", Priority: -2, DenyMissing: true, OnFailure: limit.FailDeny},
			Rule{Name: "d", Algorithm: limit.LeakyBucket, Limit: limit.MaxLimit, Window: time.Hour, NoDelay: true, Durability: limit.DurabilitySync, NoJitter: true, Shadow: true}),
		Tier("empty"),
		Tier("holds", AtOnce("parallel", 20), tokens, calls),
		Client(`a "key": <ü>`, "empty"),
		Client("192.0.2.0/24", "", Rule{Name: "e", Unlimited: true}))
	wantSameAsFile(t, built, `
tiers:
  default:
    - {name: a, route_pattern: POST /x, by: [ip, attribute org], algorithm: token_bucket, limit: 5, window: 1s}
    - {name: b, algorithm: leaky_bucket, limit: 10, window: 1.5ms, burst: 3}
    - {name: c, algorithm: fixed_window, limit: 0, window: day, timezone: Europe/Berlin, priority: -2, on_missing: deny, on_failure: deny}
    - {name: d, algorithm: leaky_bucket, limit: 9007199254740991, window: 1h, delay: false, durability: sync, retry_jitter: none, shadow: true}
  empty: []
  holds:
    - {name: parallel, algorithm: concurrency, limit: 20}
    - {name: tokens, algorithm: token_bucket, limit: 100000, window: 1m, estimate: 2000}
    - {name: calls, algorithm: token_bucket, limit: 60, window: 1m, count: requests}
clients:
  'a "key": <ü>': {tier: empty}
  192.0.2.0/24: {rules: [{name: e, unlimited: true}]}
`)
}

func TestNewIsParseForCustomers(t *testing.T) {
	end := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	rate := PerHour("rate", 100)
	rate.Always, rate.Costs = true, map[string]int64{"POST /export": 10}
	key := Client("key", "").InAccount("acme").WithOverride("rate", Override{Limit: 200, Until: end})
	key.WithOverride("rate", Override{Limit: 1}) // changes only the copy
	built := MustNew(
		Tier("default", rate, PerSecond("burst", 5), PerHour("total", 5).CountBy("account")),
		Account("acme", "default").WithBillingDay(5).WithOverride("total", Override{Limit: 9}),
		key.WithOverride("burst", Override{Limit: 7}))
	wantSameAsFile(t, built, `
tiers:
  default:
    - {name: rate, algorithm: token_bucket, limit: 100, window: 1h, always: true, costs: {POST /export: 10}}
    - {name: burst, algorithm: token_bucket, limit: 5, window: 1s}
    - {name: total, by: [account], algorithm: token_bucket, limit: 5, window: 1h}
accounts: {acme: {tier: default, billing_day: 5, overrides: {total: {limit: 9}}}}
clients: {key: {account: acme, overrides: {rate: {limit: 200, until: 2027-01-01}, burst: {limit: 7}}}}
`)
}

func TestNewIsParseForListsAndRegions(t *testing.T) {
	quota := Per("q", 600, time.Minute)
	quota.Scope = limit.ScopeGlobal
	built := MustNew(
		Tier("default", quota),
		Regions(Region{Name: "eu", Weight: 2, Connect: []string{"[::1]:1", "b:2"}}, Region{Name: "old", Weight: 1, Gone: true}),
		Blocked(ListEntry{IP: "192.0.2.0/24", Until: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC), Reason: "abuse"}),
		Blocked(ListEntry{Client: "sk_1", Secret: true}),
		Exempt(ListEntry{Account: "acme", Route: "GET /status"}))
	wantSameAsFile(t, built, `
tiers: {default: [{name: q, scope: global, algorithm: token_bucket, limit: 600, window: 1m}]}
regions: {eu: {weight: 2, connect: ["[::1]:1", b:2]}, old: {gone: true}}
blocked: [{ip: 192.0.2.0/24, until: "2027-01-01T00:00:00Z", reason: abuse}, {client: sk_1, secret: true}]
exempt: [{account: acme, route: GET /status}]
`)
}

func wantSameAsFile(t *testing.T, built *Set, file string) {
	t.Helper()
	parsed, err := Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	got, want := internal.Unwrap(built), internal.Unwrap(parsed)
	if changes := diff.Sets(want, got); len(changes) > 0 || string(got.LimitsJSON()) != string(want.LimitsJSON()) {
		t.Errorf("%v\n%s\n%s", changes, got.LimitsJSON(), want.LimitsJSON())
	}
}

// A field that rule files get is to be given in Go, too.
func TestRuleHasEveryField(t *testing.T) {
	var r Rule
	for _, v := range reflect.ValueOf(&r).Elem().Fields() {
		switch {
		case v.CanInt():
			v.SetInt(1)
		case v.CanUint():
			v.SetUint(1)
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		case v.Kind() == reflect.String:
			v.SetString("x")
		}
	}
	r.By = []string{"ip"}
	r.Costs = map[string]int64{"/x": 2}
	if lacking := slices.DeleteFunc(schema.FieldNames(), func(name string) bool { return r.fields()[name] != nil }); len(lacking) > 0 {
		t.Errorf("Rule lacks %v", lacking)
	}
}

func TestNewSaysWhatIsWrong(t *testing.T) {
	for want, entries := range map[string][]Entry{
		"tiers.a[0].algorithm":     {Tier("a", Rule{Name: "r", Limit: 1, Window: time.Second})},
		"tiers.a[0].limit":         {Tier("a", PerMinute("r", -1))},
		"tiers.a[0].window":        {Tier("a", Rule{Name: "r", Algorithm: limit.FixedWindow, Limit: 1, Window: time.Second, Calendar: limit.CalendarDay})},
		"tiers.a[1].name":          {Tier("a", PerMinute("r", 1), PerHour("r", 1))},
		"tiers.a[0].route_pattern": {Tier("a", PerMinute("r", 1).For("/api/*"))},
		"clients.c.tier":           {Client("c", "gold")},
		"given twice":              {Tier("a"), Tier("a")},
		"not valid UTF-8":          {Client("\xff", "", PerMinute("r", 1))},
		"an entry is empty":        {{}},
	} {
		if _, err := New(entries...); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), ":1:") {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
