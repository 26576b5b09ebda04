package ringlimittest_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func TestWhatAResetCovers(t *testing.T) {
	set, err := rules.Parse("rules.yaml", []byte(`
tiers:
  default:
    - {name: own, count: requests, algorithm: token_bucket, limit: 9, window: 1h}
    - {name: address, by: [ip], algorithm: sliding_window_log, limit: 9, window: 1h}
    - {name: org, by: [attribute org], algorithm: sliding_window_counter, limit: 9, window: 1h}
    - {name: total, by: [everyone], algorithm: fixed_window, limit: 9, window: 1h}
    - {name: route, route_pattern: GET /a, by: [route], algorithm: fixed_window, limit: 9, window: 1h}
    - {name: trial, route_pattern: GET /a, by: [client, route], shadow: true, algorithm: leaky_bucket, limit: 9, burst: 8, window: 1h}
    - {name: slots, by: [client, ip], algorithm: concurrency, limit: 9}
`))
	if err != nil {
		t.Fatal(err)
	}
	full := limit.Request{Key: "k", Route: "GET /a", IP: netip.MustParseAddr("192.0.2.1"), Attributes: map[string]string{"org": "o"}}
	for _, tt := range []struct {
		req        limit.Request
		rule, want string
	}{
		{limit.Request{Key: "k"}, "", "own trial"},
		{limit.Request{Key: "k", IP: full.IP}, "", "own address trial"},
		{limit.Request{Key: "k", Attributes: full.Attributes}, "", "own org trial"},
		{full, "", "own address org route trial"},
		{limit.Request{Key: "k"}, "total", "total"},
		{limit.Request{Key: "k"}, "route", "route"},
		{limit.Request{Key: "k"}, "address", ""},
		{full, "slots", ""},
		{limit.Request{Key: "k", Peek: true}, "", ""},
	} {
		l := ringlimittest.New(set)
		for range 3 {
			if _, err := l.Check(t.Context(), full); err != nil {
				t.Fatal(err)
			}
		}
		result, err := l.Reset(t.Context(), tt.req, tt.rule)
		if got := strings.Join(result.Rules, " "); got != tt.want || (err != nil) != (tt.want == "") {
			t.Errorf("%+v, rule %q: reset %q, %v; want %q", tt.req, tt.rule, got, err, tt.want)
		}
		v, _ := l.Check(t.Context(), full)
		var fresh []string
		for _, each := range v.Limits() {
			if each.Remaining == 8 && each.Rule.Name != "slots" {
				fresh = append(fresh, each.Rule.Name)
			}
		}
		if got := strings.Join(fresh, " "); got != tt.want {
			t.Errorf("%+v, rule %q: %q began anew, want %q", tt.req, tt.rule, got, tt.want)
		}
	}
}

func TestAResetLiftsThePerIPBackstop(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.Rule{Name: "daily", Algorithm: limit.FixedWindow, Limit: 1, Calendar: limit.CalendarDay})))
	req := limit.Request{Key: "k", IP: netip.MustParseAddr("192.0.2.1"), Claimed: true}
	for allowed := true; allowed; req.Key += "k" {
		v, _ := l.Check(t.Context(), req)
		allowed = v.Allowed
	}
	if _, err := l.Reset(t.Context(), limit.Request{Key: req.Key, IP: req.IP}, "daily"); err != nil {
		t.Fatal(err)
	}
	if v, _ := l.Check(t.Context(), req); !v.Allowed {
		t.Errorf("after a reset: %+v", v)
	}
}

// A refund reaches only the current window of a sliding counter, however large it is.
func TestTheLargestRefundIsNoReset(t *testing.T) {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.Rule{Name: "hourly", Algorithm: limit.SlidingWindowCounter, Limit: 10, Window: time.Hour})))
	if _, err := l.Check(t.Context(), limit.Request{Key: "k", Cost: 10}); err != nil {
		t.Fatal(err)
	}
	l.Advance(90 * time.Minute)
	v, err := l.Refund(t.Context(), limit.Request{Key: "k", Cost: limit.MaxCost})
	if err != nil || v.Remaining != 5 {
		t.Errorf("got %+v, %v; want 5 left", v, err)
	}
}
