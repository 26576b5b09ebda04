package usage

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

func TestWhichIdleCountersAResetEmpties(t *testing.T) {
	inTier := func(tier, counter string, used int64) row {
		return row{winner: match.Winner{Rule: &algorithm.Rule{}, Counter: []byte(counter)}, LimitUsage: limit.LimitUsage{Tier: tier, Used: used}}
	}
	countersIn := func(rows []row) (names []string) {
		for _, r := range rows {
			names = append(names, string(r.winner.Counter))
		}
		return names
	}
	selected := []row{
		inTier("", "own", 0), inTier("a", "own", 0),
		inTier("a", "used", 1),
		inTier("a", "idle", 0), inTier("b", "idle", 0),
		inTier("a", "used by another rule", 0),
		inTier("a", "unanswered for another rule", 0),
	}
	unanswered := inTier("b", "unanswered for another rule", 0)
	unanswered.unanswered = true
	targets := splitIdle(selected, slices.Concat(selected, []row{inTier("b", "used by another rule", 1), unanswered}))
	active, idle := countersIn(targets.active), countersIn(targets.idle)
	if !slices.Equal(active, []string{"own", "used"}) || !slices.Equal(idle, []string{"idle"}) {
		t.Errorf("%q are active, and %q are idle", active, idle)
	}

	var many []row
	for i := range maxIdleResets + 1 {
		many = append(many, inTier("a", fmt.Sprint(i), 0))
	}
	if got := len(splitIdle(many, many).idle); got != maxIdleResets {
		t.Errorf("%d of %d idle counters are emptied", got, len(many))
	}
}
