package watch

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/status"
)

func TestLawAListSaysThatItIsCutAndALookupHasAllDenials(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := []*node{newNode(), newNode()}
		denied := map[string]int64{}
		for _, n := range nodes {
			from := rapid.IntRange(0, mostListed).Draw(t, "first client")
			for i := range rapid.IntRange(0, 2*mostListed).Draw(t, "clients") {
				n.decide(fmt.Sprint(from+i), false)
				denied[fmt.Sprint(from+i)]++
			}
		}
		enforced := len(denied)
		nodes[1].decideDryRun("tried", false)
		denied["tried"] = 1

		s := survey(t, nodes...)
		c := s.Status()
		if c.RefusedTruncated != (enforced > mostListed) || len(c.Refused) != min(enforced, mostListed)+1 {
			t.Fatalf("%d clients have %d rows; truncated: %v", enforced, len(c.Refused), c.RefusedTruncated)
		}
		if last := c.Refused[len(c.Refused)-1]; !last.Shadow {
			t.Fatalf("the last row is %+v, and not the dry run", last)
		}
		isCut := func(a Answer) bool { return a.Report.Refused.Truncated }
		if s.Recent().DenialsIncomplete != slices.ContainsFunc(s.Answers, isCut) { // as the reports of 0.9.0 are
			t.Fatal("only cut reports must make the denials incomplete")
		}

		for i, n := range nodes {
			s.Answers[i].Report.Refused = n.AllDenied()
		}
		if recent := s.Recent(); !maps.Equal(counts(recent.Denials), denied) || recent.DenialsIncomplete {
			t.Fatalf("got %+v, want %v", recent, denied)
		}
	})
}

func TestDenialsAreIncompleteIfANodeIsSilentOrHasForgottenSome(t *testing.T) {
	n := newNode()
	s := survey(t, n)
	s.Answers = append(s.Answers, Answer{})
	if !s.Recent().DenialsIncomplete {
		t.Error("a node is silent, but the denials are complete")
	}
	for i := range 2 * sketchSize {
		n.decide(fmt.Sprint(i), false)
	}
	s.Answers = []Answer{{Report: &Report{Refused: n.AllDenied()}}}
	if !s.Recent().DenialsIncomplete {
		t.Error("the node has forgotten clients, but the denials are complete")
	}
}

func TestProblemsNameRulesAsTheirAuthorsDo(t *testing.T) {
	for rule, want := range map[string]string{"free/all": "free/all", "/contract": "contract", "(caller)/api": "api (in code)"} {
		f := &findings{Cluster: &status.Cluster{}}
		f.Rules = []status.Rule{{Rule: rule, RefusedClients: many, Counts: status.Counts{Denied: many}}}
		f.ofRules()
		if got := f.found[0].Text; got != want+" is denying 10 clients (100% of its checks)" {
			t.Errorf("%s: got %q", rule, got)
		}
	}
}
