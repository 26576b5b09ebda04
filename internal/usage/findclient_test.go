package usage_test

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

// A client at 192.0.2.1 may be counted as 192.0.2.1 or as ip:192.0.2.1.
func TestTheNameThatLimitsMostIsChosen(t *testing.T) {
	const (
		bare, prefixed = "192.0.2.1", "ip:192.0.2.1"
		file           = `
tiers:
  default:
    - {name: a, route_pattern: GET /a, algorithm: fixed_window, limit: 5, window: day}
    - {name: b, route_pattern: GET /b, algorithm: fixed_window, limit: 5, window: day}
`
	)
	for name, c := range map[string]struct {
		lists          string
		bare, prefixed [2]int64 // the usage of a and b
		want           string
	}{
		"nothing":                {want: bare},
		"more usage":             {bare: [2]int64{1, 1}, prefixed: [2]int64{3, 0}, want: prefixed},
		"a denial beats usage":   {bare: [2]int64{4, 4}, prefixed: [2]int64{5, 0}, want: prefixed},
		"a ban beats usage":      {lists: `blocked: [{client: "ip:192.0.2.1"}]`, bare: [2]int64{4, 4}, want: prefixed},
		"an exemption":           {lists: `exempt: [{client: "ip:192.0.2.1"}]`, want: prefixed},
		"usage beats exemptions": {lists: `exempt: [{client: "ip:192.0.2.1"}]`, bare: [2]int64{1, 0}, want: bare},
	} {
		w := newWorld(t, rules.PlainNames, file+c.lists)
		for client, costs := range map[string][2]int64{bare: c.bare, prefixed: c.prefixed} {
			for i, route := range []string{"GET /a", "GET /b"} {
				if costs[i] > 0 {
					w.check(limit.Request{Key: client, Route: route, Cost: costs[i]})
				}
			}
		}
		if got := w.find(address(bare), limit.Request{}).Key; got != c.want {
			t.Errorf("%s: the lookup is for %s, want %s", name, got, c.want)
		}
		report := w.report(limit.Request{Key: bare, IP: netip.MustParseAddr(bare)})
		if report.Key == bare || cmp.Or(report.Key, bare) != c.want {
			t.Errorf("%s: the report has the key %q", name, report.Key)
		}
	}
}

func TestAKeyIsFoundUnderItsHash(t *testing.T) {
	const file = `
tiers:
  default:
    - {name: r, algorithm: fixed_window, limit: 50, window: day}
  pro:
    - {name: team, by: [account], algorithm: fixed_window, limit: 5, window: day}
    - {name: all, by: [everyone], algorithm: fixed_window, limit: 5, window: day}
    - {name: closed, route_pattern: GET /a, algorithm: fixed_window, limit: 0, window: day}
clients: {%q: {tier: pro, account: acme}, plain: {tier: pro}}
`
	w := newWorld(t, rules.HashedNames, dailyLimit)
	w.configure(fmt.Sprintf(file, w.namer.Hash("listed")))
	w.check(limit.Request{Key: "active", Secret: true})
	for name, want := range map[string]string{"active": w.namer.Hash("active"), "listed": w.namer.Hash("listed"), "plain": "", "stranger": ""} {
		if got := w.find(key(name), limit.Request{}).Hash; got != want {
			t.Errorf("%s: the hash is %q, want %q", name, got, want)
		}
	}

	// The entry under the hash and its shared limits are not this key's own usage, so they do not outweigh it.
	w.check(limit.Request{Key: "listed"})
	w.check(limit.Request{Key: "other", Tier: "pro", Cost: 4, Attributes: limit.ForAccount("acme").Attributes})
	if found := w.find(key("listed"), limit.Request{}); found.Hash != "" {
		t.Errorf("the plain key has the usage, but the lookup has %+v", found)
	}
}

func TestTheBackstopAppearsOnlyIfItDenies(t *testing.T) {
	w := newWorld(t, rules.PlainNames, "tiers: {default: [{name: r, algorithm: fixed_window, limit: 1, window: day}]}")
	ip := netip.MustParseAddr("192.0.2.1")
	alice := limit.Request{Key: "alice", IP: ip}
	w.check(limit.Request{Key: "first", IP: ip, Claimed: true})
	expect(t, "the lookup", describeLimits(w.find(key("alice"), alice).Limits), "r 0/1 open")
	expect(t, "the export", w.counters(), "default/r first 1/1 used_up")

	for i := 0; w.check(limit.Request{Key: fmt.Sprint(i), IP: ip, Claimed: true}).Allowed; i++ {
		if i > 100 {
			t.Fatal("the backstop denies nothing")
		}
	}
	found := w.find(key("alice"), alice)
	i := slices.IndexFunc(found.Limits, func(l status.ClientLimit) bool { return l.Subject == address("192.0.2.1") })
	if found.State != status.CustomerDenied || i < 0 {
		t.Fatalf("got %+v", found)
	}
	backstop := found.Limits[i]
	if rows := w.export(status.CounterFilter{Rule: backstop.Name}); len(rows) != 1 || rows[0].State != status.LimitUsedUp {
		t.Errorf("the export has %+v", rows)
	}
	for _, rule := range []string{"r", backstop.Name} {
		preview := w.reset(status.ResetRequest{Subject: key("alice"), Rule: rule, By: *backstop.By, DryRun: true})
		expect(t, "a reset of "+rule, describeLimits(preview.Cleared), describeLimits(found.Limits[i:i+1])...)
	}
	if events := w.events(); slices.ContainsFunc(events, func(e event) bool { return e.Limit != 1 }) {
		t.Errorf("the backstop has a quota event: %+v", events)
	}
}

func TestRequestFor(t *testing.T) {
	for name, isLiteral := range map[string]bool{"alice": false, "192.0.2.1": true, "192.0.2.300": true} {
		req, err := usage.RequestFor(key(name), limit.Request{})
		if err != nil || req.Key != name || req.Literal != isLiteral {
			t.Errorf("%s: got %+v, %v", name, req, err)
		}
	}
	for subject, problem := range map[status.Subject]string{
		key(""): "has no name", address("alice"): "not an IP address", {Kind: "team", Name: "a"}: "has the kind",
	} {
		_, err := usage.RequestFor(subject, limit.Request{})
		expectInputError(t, err, "subject", problem)
	}
}

func TestALookupKeepsTheKindOfItsSubject(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit)
	for _, subject := range []status.Subject{key("ip:192.0.2.1"), address("192.0.2.1"), address("192.0.2.0/24")} {
		if got := w.find(subject, limit.Request{}).Subject; got != subject {
			t.Errorf("%v has become %v", subject, got)
		}
	}
}
