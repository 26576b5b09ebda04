package usage_test

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestWhoIsKnown(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default:
    - {name: r, algorithm: fixed_window, limit: 1, window: 1m, block_for: 1h}
    - {name: all, by: [everyone], algorithm: fixed_window, limit: 50, window: day}
accounts: {listed: {billing_day: 2}}
clients: {listed: {account: with-a-key}}
exempt: [{client: exempt}]
blocked: [{client: banned}, {account: banned}, {ip: 192.0.2.1}, {route: GET /a}]
`)
	w.check(limit.Request{Key: "blocked"})
	w.check(limit.Request{Key: "blocked"})
	w.now = w.now.Add(2 * time.Minute)
	w.check(limit.Request{Key: "active"})
	for _, subject := range []status.Subject{
		key("active"), key("blocked"), key("listed"), key("exempt"), key("banned"),
		account("listed"), account("with-a-key"), account("banned"), address("192.0.2.1"),
	} {
		if !w.find(subject, limit.Request{}).Known {
			t.Errorf("%v is unknown", subject)
		}
	}
	// The usage of all clients, the ban of a route and the ban of an address say nothing about a key.
	for _, subject := range []status.Subject{key("stranger"), account("stranger"), address("192.0.2.2")} {
		if w.find(subject, limit.Request{}).Known {
			t.Errorf("%v is known", subject)
		}
	}
	if w.find(key("stranger"), limit.Request{IP: netip.MustParseAddr("192.0.2.1")}).Known {
		t.Error("a key is known by the ban of its address")
	}

	if also := w.find(key("listed"), limit.Request{}).Also; !slices.Equal(also, []status.Subject{account("listed")}) {
		t.Errorf("a lookup of a key also has %v", also)
	}
	if also := w.find(status.Subject{Name: "banned"}, limit.Request{}).Also; !slices.Equal(also, []status.Subject{account("banned")}) {
		t.Errorf("a search also has %v", also)
	}
}

func TestTermsOfAKey(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default:
    - {name: monthly, algorithm: fixed_window, limit: 5, window: month}
    - {name: rate, algorithm: token_bucket, limit: 10, burst: 30, window: 1m}
    - {name: trial, algorithm: fixed_window, limit: 2, window: day, shadow: true}
clients: {alice: {billing_day: 17, overrides: {monthly: {limit: 7}}}}
`)
	found := w.find(key("alice"), limit.Request{})
	if found.BillingDay != 17 || len(found.Overrides) != 1 || found.Overrides[0].Of != key("alice") {
		t.Errorf("got %+v", found)
	}
	var limits []string
	for _, l := range found.Limits {
		limits = append(limits, fmt.Sprintf("%s of %s: %d, rate %d, resets %s", l.Name, l.ListedAs, l.Limit, l.Rate, l.ResetAt.Format(time.Stamp)))
	}
	expect(t, "the limits", limits,
		"monthly of alice: 7, rate 0, resets Jan 17 00:00:00",
		"rate of alice: 30, rate 10, resets Jan 10 07:00:00",
		"trial of alice: 2, rate 0, resets Jan 11 00:00:00")
	if r := w.report(limit.Request{Key: "alice"}); len(r.Limits) != 2 {
		t.Errorf("the report must not have the shadow rule: %+v", r)
	}
}

func TestEachLimitHasThePatternOfItsOwnRule(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default:
    - {name: r, route_pattern: GET /default, algorithm: fixed_window, limit: 5, window: day}
    - {name: s, route_pattern: GET /second, algorithm: fixed_window, limit: 5, window: day}
  pro: [{name: r, route_pattern: GET /pro, algorithm: fixed_window, limit: 5, window: day}]
clients:
  alice: {rules: [{name: r, route_pattern: GET /own, algorithm: fixed_window, limit: 5, window: day}]}
`)
	w.check(limit.Request{Key: "alice", Tier: "pro", Route: "GET /pro"})
	var patterns []string
	for _, l := range w.find(key("alice"), limit.Request{}).Limits {
		patterns = append(patterns, l.Rule+" "+l.RoutePattern)
	}
	slices.Sort(patterns)
	expect(t, "the patterns", patterns, "/r GET /own", "default/r GET /default", "default/s GET /second", "pro/r GET /pro")
}

func TestOmittedRules(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default:
    - {name: team, by: [account], algorithm: fixed_window, limit: 5, window: day}
    - {name: ip, by: [ip], algorithm: fixed_window, limit: 5, window: day}
    - {name: free, by: [attribute org], unlimited: true}
clients: {member: {account: acme}}
exempt: [{client: exempt}]
`)
	for name, want := range map[string]string{"stranger": "[{team account false} {ip ip false}]", "member": "[{ip ip false}]", "exempt": "[]"} {
		if got := fmt.Sprint(w.find(key(name), limit.Request{}).Omitted); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestAGlobalLimitShowsTheShareOfTheRegion(t *testing.T) {
	w := newWorld(t, rules.PlainNames, `
tiers:
  default:
    - {name: global, scope: global, algorithm: fixed_window, limit: 10, window: day}
    - {name: local, algorithm: fixed_window, limit: 10, window: day}
`)
	w.check(limit.Request{Key: "alice", Cost: 5})
	w.fail = func(c *owner.Call) error {
		if c.Rule.Scope == limit.ScopeGlobal && c.Cost != limit.MaxCost {
			t.Errorf("a peek with the cost %d could make the region borrow", c.Cost)
		}
		return nil
	}
	limits := w.find(key("alice"), limit.Request{}).Limits
	expect(t, "the lookup", describeLimits(limits), "global 5/10 used_up", "local 5/10 open")
	if limits[0].CanRaise || !limits[1].CanRaise {
		t.Errorf("only the local limit can be raised, but got %+v", limits)
	}
	if !reflect.DeepEqual(limits[0].RegionShare, new(int64(5))) || limits[1].RegionShare != nil {
		t.Errorf("the lookup has %+v", limits)
	}
	for _, c := range w.export(status.CounterFilter{}) {
		if (c.Rule == "global") != reflect.DeepEqual(c.RegionShare, new(int64(5))) {
			t.Errorf("the export has %+v", c)
		}
	}
	w.fail = nil
	w.changeView(func(cfg *usage.Config) { cfg.RegionShare = nil })
	expect(t, "without regions", w.limitsOf(key("bob")), "global 0/10 open", "local 0/10 open")
}

func TestUsageRemainsUnderALimitOfZero(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit)
	w.check(limit.Request{Key: "alice", Cost: 3})
	w.configure(strings.Replace(dailyLimit, "limit: 5", "limit: 0", 1))
	found := w.find(key("alice"), limit.Request{})
	expect(t, "the lookup", describeLimits(found.Limits), "r 3/0 used_up")
	if !found.Known {
		t.Error("a client with usage is unknown")
	}
	expect(t, "the preview", describeLimits(w.reset(status.ResetRequest{Subject: key("alice"), DryRun: true}).Cleared), "r 3/0 used_up")
	if result, err := w.Reset(t.Context(), limit.Request{Key: "alice"}, ""); err != nil || len(result.Cleared) != 1 {
		t.Errorf("the reset returns %+v, %v", result, err)
	}
	w.configure(dailyLimit)
	expect(t, "after the reset", w.limitsOf(key("alice")), "r 0/5 open")
}

func TestUsageAboveALoweredBurst(t *testing.T) {
	const file = "tiers: {default: [{name: r, algorithm: token_bucket, limit: 1, burst: %d, window: 1h}]}"
	w := newWorld(t, rules.PlainNames, fmt.Sprintf(file, 10))
	w.check(limit.Request{Key: "alice", Cost: 7})
	w.configure(fmt.Sprintf(file, 2))
	expect(t, "the lookup", w.limitsOf(key("alice")), "r 7/2 used_up")
}

func TestAMonthWithUsageKeepsItsEnd(t *testing.T) {
	const file = "tiers: {default: [{name: r, algorithm: fixed_window, limit: 5, window: month}]}\n"
	w := newWorld(t, rules.PlainNames, file)
	w.check(limit.Request{Key: "alice"})
	w.configure(file + "clients: {alice: {billing_day: 17}}")
	if got := w.report(limit.Request{Key: "alice"}).Limits[0].ResetAt; got.Format(time.DateOnly) != "2027-02-01" {
		t.Errorf("the limit resets at %v", got)
	}
}

func TestASecretHasNoHashIfNamesArePlain(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit)
	if found := w.find(key("alice"), limit.Request{Secret: true}); found.Hash != "" {
		t.Errorf("the hash is %q", found.Hash)
	}
}
