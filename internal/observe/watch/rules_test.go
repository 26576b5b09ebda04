package watch

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

func dryRunOf(rule algorithm.Rule) *algorithm.Rule {
	rule.Shadow = true
	rule.Limit = 10
	return &rule
}

func (n *node) decideDryRun(client string, allowed bool) {
	if !allowed {
		n.totals["free/all"] = sum(n.totals["free/all"], status.Counts{ShadowDenied: 1})
	}
	v := limit.Verdict{Allowed: allowed, Rule: dryRunOf(*theRule).Public(), Limit: 10}
	n.Note([]byte(client), &v, func() (string, status.Subject) { return client, status.Subject{} })
}

func TestABusyDryRunChangesNothingAboutTheEnforcedRuleOfItsName(t *testing.T) {
	plain, tried := newNode(), newNode()
	for i := range 3 * samples {
		tried.decideDryRun(fmt.Sprint(i%(2*mostListed)), false)
		tried.decideDryRun(fmt.Sprint("near ", i%(2*mostListed)), true)
	}
	for _, n := range []*node{plain, tried} {
		for i := range 20 {
			n.decide(fmt.Sprint(i), false)
			n.decide(fmt.Sprint("near ", i), true)
		}
	}
	want := survey(t, plain).Status()
	s := survey(t, tried)
	s.Rules = append(s.Rules, dryRunOf(*theRule))
	got := s.Status()
	if !slices.Equal(got.Refused[:20], want.Refused) || !slices.Equal(got.Near[:20], want.Near) {
		t.Errorf("the lists begin with %+v and %+v", got.Refused[:20], got.Near[:20])
	}
	if !got.Refused[20].Shadow || !got.Near[20].Shadow {
		t.Errorf("the dry run has the rows %+v and %+v", got.Refused[20], got.Near[20])
	}
	rule := got.Rules[0]
	if rule.ShadowLimit != "10 per 1m, token_bucket, shadow" || rule.ShadowClients < 190 || rule.ShadowClients > 210 {
		t.Errorf("the dry run is %+v", rule)
	}
	rule.ShadowLimit, rule.ShadowClients, rule.ShadowDenied = "", 0, 0
	if rule != want.Rules[0] {
		t.Errorf("got %+v, want %+v", rule, want.Rules[0])
	}
}

func TestRulesThatDenyMostComeFirst(t *testing.T) {
	n := newNode()
	n.decide("near", true)
	n.totals["a/busy"] = status.Counts{Allowed: 900}
	n.totals["a/dry"] = status.Counts{ShadowDenied: 500}
	n.totals["a/few"] = status.Counts{Allowed: 100, Denied: 1}
	n.totals["a/many"] = status.Counts{Denied: 2}
	var got []string
	for _, rule := range survey(t, n).Status().Rules {
		got = append(got, rule.Rule)
	}
	if want := []string{"a/many", "a/few", "a/dry", "free/all", "a/busy"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func (n *node) checkInCode(l limit.CallerLimit, key string) {
	l.Name = "api"
	n.totals["(caller)/api"] = sum(n.totals["(caller)/api"], status.Counts{Denied: 1})
	n.NoteLimitInCode(&l, key)
}

func TestLawClientsWithTheirOwnLimitsDoNotChangeALimitsNumbers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := []*node{newNode(), newNode()}
		for _, key := range []string{"ann", "bob", "cy"} {
			nodes[0].checkInCode(limit.CallerLimit{Limit: 15, Burst: 40}, key)
		}
		for _, own := range rapid.SliceOfN(rapid.Int64Range(0, 30), 0, 60).Draw(t, "own limits") {
			n := rapid.SampledFrom(nodes).Draw(t, "node")
			n.checkInCode(limit.CallerLimit{Limit: own}, fmt.Sprint(own))
		}
		raise := survey(t, nodes...).Status().Rules[0].Raise
		if raise.Numbers != (status.Numbers{Limit: 15, Burst: 40}) {
			t.Fatalf("%+v", raise)
		}
	})
}

func TestNumbersThatTheCodeNoLongerHasAreForgotten(t *testing.T) {
	n := newNode()
	n.checkInCode(limit.CallerLimit{Limit: 5}, "ann")
	n.checkInCode(limit.CallerLimit{Limit: 5}, "bob")
	for range steps + 1 {
		n.step()
		n.checkInCode(limit.CallerLimit{Limit: 9, Burst: 9}, "ann")
	}
	if raise := survey(t, n).Status().Rules[0].Raise; raise.Numbers != (status.Numbers{Limit: 9}) {
		t.Errorf("%+v", raise)
	}
}

func TestNoRaiseIsOfferedForADryRunOrAStore(t *testing.T) {
	for _, l := range []limit.CallerLimit{{Limit: 5, Shadow: true}, {Limit: limit.MaxLimit, NominalLimit: 5}} {
		n := newNode()
		n.checkInCode(l, "ann")
		if raise := survey(t, n).Status().Rules[0].Raise; raise != nil {
			t.Errorf("%+v has the raise %+v", l, raise)
		}
	}
}
