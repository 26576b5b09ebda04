package ringlimittest_test

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// An address is blocked after five failed logins. A successful login is refunded, so it does not count.
func Example_failedLogins() {
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", rules.Rule{
		Name: "logins", By: []string{"ip"}, Algorithm: limit.SlidingWindowLog, Limit: 5, Window: 15 * time.Minute, BlockFor: time.Hour,
	})))
	login := func(password string) string {
		ctx := context.Background()
		req := limit.Request{Key: "alice", IP: netip.MustParseAddr("198.51.100.7")}
		v, _ := l.Check(ctx, req)
		switch {
		case !v.Allowed:
			return fmt.Sprint(v.Reason, " for ", v.RetryAfter)
		case password != "right":
			return "failed"
		}
		_, _ = l.RefundCharged(ctx, req, v)
		return "ok"
	}
	for range 4 {
		fmt.Println(login("wrong"), login("right"), login("right"))
	}
	fmt.Println(login("wrong"), login("right"))
	l.Advance(59 * time.Minute)
	fmt.Println(login("right"))
	l.Advance(time.Minute)
	fmt.Println(login("right"))
	// Output:
	// failed ok ok
	// failed ok ok
	// failed ok ok
	// failed ok ok
	// failed blocked for 1h0m0s
	// blocked for 1m0s
	// ok
}

func blocking() rules.Rule {
	return rules.Rule{Name: "attempts", Algorithm: limit.SlidingWindowLog, Limit: 2, Window: time.Minute, BlockFor: time.Hour}
}

func mustCheck(t *testing.T, l *ringlimittest.Limiter, req limit.Request) limit.Verdict {
	t.Helper()
	req.Key = "a"
	v, err := l.Check(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestOtherDenialsStartNoBlock(t *testing.T) {
	other := rules.PerHour("other", 0).For("/other").CountBy("route")
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", blocking(), other)))
	denied := func(what string, req limit.Request) {
		if v := mustCheck(t, l, req); v.Allowed || v.Reason == limit.Blocked {
			t.Errorf("%s: %+v", what, v)
		}
	}
	denied("another rule", limit.Request{Route: "GET /other"})
	denied("a cost above the limit", limit.Request{Cost: 3})
	hold, _, _ := l.Reserve(t.Context(), limit.Request{Key: "a", Cost: 2})
	denied("a hold", limit.Request{})
	hold.Settle(2)
	denied("a peek", limit.Request{Peek: true})
	l.Advance(time.Minute)
	if v := mustCheck(t, l, limit.Request{}); !v.Allowed || v.Limits() != nil {
		t.Errorf("after the window: %+v", v)
	}
}

func TestBlockedRequestsChargeNothing(t *testing.T) {
	daily := rules.Rule{Name: "daily", Algorithm: limit.SlidingWindowLog, Limit: 10, Window: 24 * time.Hour}
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", blocking(), daily)))
	mustCheck(t, l, limit.Request{Cost: 2})
	mustCheck(t, l, limit.Request{})
	if _, err := l.Refund(t.Context(), limit.Request{Key: "a", Cost: 1}); err != nil {
		t.Fatal(err)
	}
	for left := time.Hour; left > 0; left -= 30 * time.Second {
		v := mustCheck(t, l, limit.Request{Peek: left == time.Hour})
		if v.Reason != limit.Blocked || v.RetryAfter != left || v.Rule.Name != "attempts" || len(v.Limits()) != 2 {
			t.Fatalf("with %v left: %+v", left, v)
		}
		if hold, _, _ := l.Reserve(t.Context(), limit.Request{Key: "a", Cost: 1}); hold != nil {
			t.Fatal("a blocked client got a hold")
		}
		l.Advance(30 * time.Second)
	}
	v := mustCheck(t, l, limit.Request{})
	if limits := v.Limits(); !v.Allowed || limits[0].Remaining != 1 || limits[1].Remaining != 8 {
		t.Errorf("after the block: %+v", limits)
	}
}

func TestShadowBlockDeniesNothing(t *testing.T) {
	trial := blocking()
	trial.Shadow = true
	l := ringlimittest.New(rules.MustNew(rules.Tier("default", trial, rules.Per("yearly", 10, 8760*time.Hour))))
	mustCheck(t, l, limit.Request{Cost: 2})
	mustCheck(t, l, limit.Request{})
	l.Advance(10 * time.Minute)
	v := mustCheck(t, l, limit.Request{})
	if shadow := v.Limits()[0]; !v.Allowed || v.Remaining != 6 || shadow.Reason != limit.Blocked || shadow.RetryAfter != 50*time.Minute {
		t.Errorf("%+v", v.Limits())
	}
}
