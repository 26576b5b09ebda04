package engine

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/explain"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// The law that all APIs agree is tested in internal/node, where they can be put in front of a node.

// local implements Rules, Counters and Metrics for one goroutine. Its clock never advances.
type local struct {
	noMetrics
	set     *rulestest.Set
	table   *Table
	stripes int
}

const now = int64(1000 * time.Hour)

func newEngine(entries ...rules.Entry) *Engine {
	clock := func() int64 { return now }
	l := &local{set: rulestest.MustNew(entries...), table: NewTable(owner.Config{Partitions: 4, Now: clock})}
	holds := hold.NewRegistry(hold.Config{Requester: 1, Partitions: 4, Locate: l.table.Locate, Now: clock, Send: func(owner.Call, bool) {}})
	return New(Config{Rules: l, Counters: l, Holds: holds, Metrics: l, Now: clock, Explain: explain.JSON[*rulestest.Set]})
}

func (l *local) Set() *rulestest.Set { return l.set }

func (l *local) Stripe() int {
	l.stripes++
	return l.stripes
}

func (l *local) DecideAll(_ context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	return l.table.DecideAll(now, calls, verdicts)
}

func (l *local) ViewAll(_ context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	return l.table.ViewAll(now, calls, verdicts)
}

func (l *local) Decide(_ context.Context, call *owner.Call, v *limit.Verdict) error {
	verdicts := make([]limit.Verdict, 1)
	err := l.table.DecideAll(now, []owner.Call{*call}, verdicts)
	*v = verdicts[0]
	return err
}

func (l *local) DecideEach(ctx context.Context, calls []owner.Call, answer func(int, *limit.Verdict, error)) {
	for i := range calls {
		var v limit.Verdict
		err := l.Decide(ctx, &calls[i], &v)
		answer(i, &v, err)
	}
}

// checkers returns the three ways to check one request.
func checkers(t *testing.T, e *Engine) map[string]func(limit.Request) (limit.Verdict, error) {
	return map[string]func(limit.Request) (limit.Verdict, error){
		"Check": func(req limit.Request) (limit.Verdict, error) { return e.Check(t.Context(), req) },
		"CheckExplained": func(req limit.Request) (limit.Verdict, error) {
			v, _, err := e.CheckExplained(t.Context(), req)
			return v, err
		},
		"CheckAll": func(req limit.Request) (verdict limit.Verdict, failure error) {
			e.CheckAll(t.Context(), []limit.Request{req}, func(_ int, v *limit.Verdict, err error) {
				failure = err
				if err == nil {
					verdict = *v
				}
			})
			return verdict, failure
		},
	}
}

func TestEveryCheckCollectsHolds(t *testing.T) {
	e := newEngine(rules.Tier("default", rules.AtOnce("slots", 1)))
	for name, check := range checkers(t, e) {
		var holds limit.Holds
		allowed := 0
		for range 5 {
			v, err := check(limit.Request{Key: name, Holds: &holds})
			if err != nil {
				t.Fatal(err)
			}
			if v.Allowed {
				allowed++
			}
		}
		if allowed != 1 || holds.Hold() == nil {
			t.Errorf("%s allows %d of 5 with a limit of 1, and collects %v", name, allowed, holds.Hold())
		}
	}
}

func TestRulesThatHoldNothingChargeEveryCheck(t *testing.T) {
	e := newEngine(rules.Tier("default", rules.PerHour("all", 10)))
	for name, check := range checkers(t, e) {
		var holds limit.Holds
		v, err := check(limit.Request{Key: name, Cost: 3, Holds: &holds})
		if err != nil || v.Remaining != 7 || v.Held != 0 || holds.Hold() != nil {
			t.Errorf("%s: %+v, %v, and the hold %v; want 7 left and no hold", name, v, err, holds.Hold())
		}
	}
}

func TestFailLastsUntilItIsUndone(t *testing.T) {
	e := newEngine(rules.Tier("default", rules.PerHour("all", 1)))
	outage := errors.New("outage")
	for name, check := range checkers(t, e) {
		e.Fail(outage)
		if _, err := check(limit.Request{Key: name}); err != outage {
			t.Errorf("%s returns %v during the outage", name, err)
		}
		e.Fail(nil)
		if v, err := check(limit.Request{Key: name}); err != nil || !v.Allowed {
			t.Errorf("%s returns %+v, %v afterwards", name, v, err)
		}
	}
}

func TestAMissingValueRefusesAndChargesNothing(t *testing.T) {
	perOrg := rules.PerHour("org", 5).CountBy("attribute org")
	perOrg.DenyMissing = true
	e := newEngine(rules.Tier("default", rules.PerHour("all", 1), rules.AtOnce("slots", 1), perOrg))
	h, v, err := e.Reserve(t.Context(), limit.Request{Key: "k"})
	if err != nil || h != nil || v.Allowed || v.Reason != limit.MissingDimension || v.Rule.Name != "org" {
		t.Fatalf("without the attribute: %v, %+v, %v", h, v, err)
	}
	h, v, err = e.Reserve(t.Context(), limit.Request{Key: "k", Attributes: map[string]string{"org": "a"}})
	if err != nil || h == nil || !v.Allowed {
		t.Errorf("with the attribute: %v, %+v, %v", h, v, err)
	}
}

func TestPooledScratchKeepsNoRules(t *testing.T) {
	e := newEngine(
		rules.Tier("default", rules.PerHour("all", 5)),
		rules.Tier("several", rules.PerHour("all", 5), rules.PerHour("address", 5).CountBy("ip"), rules.AtOnce("slots", 5)))
	s := e.scratch.New().(*scratch)
	e.scratch.New = func() any { return s } // a pool may drop what it is given
	for _, tier := range []string{"several", "default"} {
		req := limit.Request{Key: "k", Tier: tier, IP: netip.MustParseAddr("192.0.2.1"), Holds: new(limit.Holds)}
		if _, err := e.Check(t.Context(), req); err != nil {
			t.Fatal(err)
		}
		kept := []*algorithm.Rule{s.call[0].Rule, algorithm.RuleOf(s.verdict[0].Rule)}
		for _, c := range s.calls[:cap(s.calls)] {
			kept = append(kept, c.Rule)
		}
		for _, v := range s.limits[:cap(s.limits)] {
			kept = append(kept, algorithm.RuleOf(v.Rule))
		}
		for _, w := range s.matches.Winners[:cap(s.matches.Winners)] {
			kept = append(kept, w.Rule)
		}
		for _, rule := range kept {
			if rule != nil {
				t.Errorf("after a check in the tier %s, the scratch keeps %s", tier, rule.Name)
			}
		}
	}
}

func TestConcurrentChecksGetStripesOfTheirOwn(t *testing.T) {
	e := newEngine()
	stripes := map[int]bool{}
	for range 3 {
		stripes[e.scratch.Get().(*scratch).stripe] = true
		stripes[e.batches.Get().(*batch).stripe] = true
	}
	if len(stripes) != 6 {
		t.Errorf("six checks have the stripes %v", stripes)
	}
}
