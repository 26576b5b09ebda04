package limiter

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func TestEveryAcceptedPolicyWorks(t *testing.T) {
	const count = 1100
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		rl := New(newChecker(nil), Namespace("shop"))
		var policies []*Policy
		for i := range count {
			policies = append(policies, rl.Policy(fmt.Sprint("route-", i), 1, time.Hour+time.Duration(i)*time.Second))
		}
		for _, want := range []bool{true, false} {
			for _, p := range policies {
				v, err := p.Allow(t.Context(), "ann")
				if err != nil || v.Allowed != want || v.Source == limit.SourceFallback {
					t.Fatalf("%s: got %+v, %v; want allowed to be %v", p.limit.Name, v, err, want)
				}
			}
		}
	})
}

func TestADeclarationPastTheMaximumFails(t *testing.T) {
	rl := New(ringlimittest.New(nil), quiet())
	for i := range mostDeclared - 1 {
		rl.declared.add(&limit.CallerLimit{Name: fmt.Sprint(i)}) // much faster than Policy
	}
	mustAllow(t, rl.Policy("last", 1, time.Hour), "ann", 1)

	_, err := rl.NewPolicy("further", 1, time.Hour)
	if err == nil || !strings.Contains(err.Error(), `"further" is one too many: a Limiter has at most 100000`) {
		t.Errorf("got %v, want an error that states the maximum", err)
	}
	_, err = rl.NewPolicy("last", 2, time.Hour)
	expect(t, "declaring a name again", err, nil)
}
