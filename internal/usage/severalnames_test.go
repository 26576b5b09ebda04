package usage_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func signUps(perHour int64) *limit.CallerLimit {
	return &limit.CallerLimit{Name: "signup", Algorithm: limit.FixedWindow, Limit: perHour, Window: time.Hour}
}

func TestAnAddressHasUsedUpARuleAndALimitInCode(t *testing.T) {
	const file = `
tiers:
  default: [{name: hourly, algorithm: fixed_window, limit: 3, window: 1h}]
  pro: [{name: hourly, algorithm: fixed_window, limit: 5, window: 1h}]
`
	for tier, units := range map[string]int64{"": 3, "pro": 5} {
		w := newWorld(t, rules.PlainNames, file)
		w.check(limit.Request{Key: "ip:192.0.2.1", IP: netip.MustParseAddr("192.0.2.1"), Tier: tier, Cost: units})
		w.check(limit.Request{Key: "192.0.2.1", Limit: signUps(2), Cost: 2})
		found := w.searchFor("192.0.2.1")
		expect(t, "the lookup", describeLimits(found.Limits), fmt.Sprintf("hourly %d/%[1]d used_up", units), "signup 2/2 used_up")
		if found.State != status.CustomerDenied || len(found.Reasons) != 2 {
			t.Errorf("the state is %s, because of %+v", found.State, found.Reasons)
		}
	}
}

func TestTheNameWithMoreUsageDoesNotHideADenial(t *testing.T) {
	w := newWorld(t, rules.PlainNames, dailyLimit)
	w.check(limit.Request{Key: "ip:192.0.2.1", Limit: signUps(100), Cost: 5})
	w.check(limit.Request{Key: "192.0.2.1", Limit: signUps(2), Cost: 2})
	if found := w.searchFor("192.0.2.1"); found.State != status.CustomerDenied {
		t.Errorf("the state is %s with the limits %q", found.State, describeLimits(found.Limits))
	}
}

// Gateways and applications count one client under any of its names. Each limit shows the highest usage among them, and its
// own reset clears that usage.
func TestLawALookupShowsTheUsageUnderAllNames(t *testing.T) {
	const file = `
tiers:
  default:
    - {name: a, route_pattern: GET /a, algorithm: fixed_window, limit: 3, window: day}
    - {name: b, route_pattern: GET /b, algorithm: fixed_window, limit: 3, window: day}
`
	clients := map[string][]limit.Request{
		"192.0.2.1":   {{Key: "192.0.2.1"}, {Key: "ip:192.0.2.1"}, {Key: "::ffff:192.0.2.1"}, {Key: "192.0.2.1", Secret: true}},
		"2001:db8::1": {{Key: "2001:db8::1"}, {Key: "ip:2001:db8::"}, {Key: "2001:db8::/56"}},
		"alice":       {{Key: "alice"}, {Key: "alice", Secret: true}},
	}
	rapid.Check(t, func(t *rapid.T) {
		typed := oneOf(t, "192.0.2.1", "2001:db8::1", "alice")
		w := newWorld(t, oneOf(t, rules.PlainNames, rules.HashedNames), file)
		want := map[string]int64{}
		for range rapid.IntRange(1, 8).Draw(t, "requests") {
			req := oneOf(t, clients[typed]...)
			name := oneOf(t, "a", "b", "signup")
			req.Route = "GET /" + name
			req.Cost = rapid.Int64Range(1, 3).Draw(t, "cost")
			if name == "signup" {
				req.Limit = signUps(3)
			}
			want[name] = max(want[name], 3-w.check(req).Remaining)
		}

		found := w.searchFor(typed)
		expectReport(w, limit.Request{Key: typed, IP: addressIn(typed)}, &found)
		for _, l := range found.Limits {
			if l.Used != want[l.Name] || l.CanReset != (l.Used > 0) {
				t.Fatalf("the lookup has %+v, want the usage %d", l, want[l.Name])
			}
			delete(want, l.Name)
			if !l.CanReset {
				continue
			}
			cleared := w.reset(*l.Reset).Cleared
			if len(cleared) != 1 || cleared[0].Used != l.Used {
				t.Fatalf("the reset of %+v has cleared %q", l, describeLimits(cleared))
			}
		}
		if len(want) > 0 {
			t.Fatalf("the lookup lacks %v", want)
		}
	})
}

// addressIn returns the zero Addr for a key.
func addressIn(name string) netip.Addr {
	ip, _ := netip.ParseAddr(name)
	return ip
}
