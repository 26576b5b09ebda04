package match_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/limit"
)

func TestLawARequestGetsTheHighestOfItsLimitAndItsRaises(t *testing.T) {
	kinds := []limit.CallerLimit{
		{Algorithm: limit.SlidingWindow, Window: time.Hour},
		{Algorithm: limit.SlidingWindow, Window: time.Hour, Shadow: true},
		{Algorithm: limit.TokenBucket, Window: time.Hour},
		{Algorithm: limit.FixedWindow, Calendar: limit.CalendarMonth, Timezone: "Europe/Berlin"},
		{Algorithm: limit.Concurrency},
	}
	rapid.Check(t, func(t *rapid.T) {
		numbers := rapid.Int64Range(1, 60)
		own := rapid.SampledFrom(kinds).Draw(t, "kind")
		own.Name = "shop:ip"
		own.Limit = numbers.Draw(t, "limit")
		ofAll, ofAnn := numbers.Draw(t, "everyone"), numbers.Draw(t, "ann")
		set := new(Set)
		if names := rapid.SampledFrom([]Names{PlainNames, BothNames, HashedNames}).Draw(t, "names"); names != PlainNames {
			set = set.HashingNames(customer.NewNamer(names, [16]byte{1}))
		}
		raised := withRaise(t, set, "everyone&rule=shop:ip", fmt.Sprint(`"limit":`, ofAll))
		raised = withRaise(t, raised, "client=ann&rule=shop:ip", fmt.Sprint(`"limit":`, ofAnn))
		for key, want := range map[string]int64{"ann": max(own.Limit, ofAll, ofAnn), "bob": max(own.Limit, ofAll)} {
			req := limit.Request{Key: key, Secret: true, Limit: &own}
			was := winnersOf(t, set, req)
			for i, w := range winnersOf(t, raised, req) {
				if w.Rule.Limit != want || w.Rule.Shadow != own.Shadow || string(w.Counter) != string(was[i].Counter) {
					t.Fatalf("%s gets %+v for the counter %q, want the limit %d", key, w.Rule, w.Counter, want)
				}
			}
		}
	})
}

func TestARuleCannotBeRaisedForEveryone(t *testing.T) {
	set := parseRaised(t, raisedPlans)
	for _, rule := range []string{"free", "default/free", "monthly", "all"} {
		_, err := set.Raises().Place("everyone&rule="+rule, []byte(`{"limit":5,"until":"2030-01-01"}`))
		if err == nil || !strings.Contains(err.Error(), "change the rule's limit") {
			t.Errorf("%s: the error is %v", rule, err)
		}
	}
}

func TestARaiseForEveryoneCompilesEachPlanOnce(t *testing.T) {
	set := withRaise(t, new(Set), "everyone&rule=sms", `"limit":50`)
	plans := map[int64]*CallerRule{}
	var requests []limit.Request
	for n := range int64(5) {
		l := limit.CallerLimit{Name: "sms", Algorithm: limit.FixedWindow, Limit: n, Window: time.Hour}
		plans[n], _ = CompileCallerLimit(l)
		requests = append(requests, limit.Request{Key: "a", Limit: &l})
	}
	m := Matches{CompileLimit: func(l limit.CallerLimit, _ string) (*CallerRule, error) { return plans[l.Limit], nil }}
	matchAll := func() {
		for i := range requests {
			_ = set.Match(&requests[i], &m)
		}
	}
	if n := testing.AllocsPerRun(10, matchAll); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
