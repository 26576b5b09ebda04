package sim

import (
	"slices"
	"testing"

	countername "github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// limitsOfOneClient returns a run in which one client has 40 limits in code. For each algorithm there is every
// combination of two names, two periods, and enforcement or a dry run. The counters have their real names, after
// the function rename.
func limitsOfOneClient(t *testing.T, seed uint64, rename func(countername.Name) countername.Name) Config {
	cfg := having(Join, Leave, Crash)(seed)
	cfg.Keys = 40
	cfg.counterName = func(key int, spec limit.Spec) string { // each ten keys have all algorithms and periods
		declared := limit.CallerLimit{Name: "api", Algorithm: spec.Algorithm, Limit: spec.Limit, Window: spec.Window}
		declared.Shadow = key/10%2 == 1
		if key >= 20 {
			declared.Name = "login"
		}
		var matches match.Matches
		if err := new(rules.Set).Match(&limit.Request{Key: "ann", Limit: &declared}, &matches); err != nil {
			t.Fatal(err)
		}
		matches.Spell("ann", countername.Readable)
		return string(rename(matches.Winners[0].Counter))
	}
	return cfg
}

// The oracle judges each limit by its own requests alone. So no dry run, and no limit with another name or period, may
// change its count.
func TestLawOtherLimitsChangeNoCount(t *testing.T) {
	each(t, 3, func(seed uint64) Config { return limitsOfOneClient(t, seed, slices.Clone) })
}

func TestNamesWithoutAPeriodBreakTheLaw(t *testing.T) {
	t.Parallel()
	if r := Run(limitsOfOneClient(t, 1, countername.Name.WithoutPeriod)); len(r.Broken) == 0 {
		t.Error("limits that share a counter passed")
	}
}
