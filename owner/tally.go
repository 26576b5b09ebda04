package owner

import (
	"slices"
	"unsafe"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// A tally counts what on_failure: local has allowed from a copy of a counter. It never changes the copy, because the
// nodes that allowed the requests report them to the owner. forward/DESIGN.md explains the design.
//
// A tally has two estimates of the true usage, and uses the lower one. The first is state, which misses refunds at the
// owner. The second is the copy plus missing, which counts a request twice if a slow owner has counted it too.
type tally struct {
	rule    *algorithm.Rule
	state   algorithm.State // began as the copy, and has been charged with every allowed request
	missing int64           // the allowed units that are not known to be in the copy
	held    int64           // the part of missing that is for holds
	running int             // how many of those holds have not been settled

	takenAt   int64 // when a request was last allowed
	expiresAt int64
}

// tallyBytes is the size of a tally without a log, in a map that is half empty.
const tallyBytes = 2 * int64(unsafe.Sizeof(tally{})+unsafe.Sizeof(ID{}))

func (y *tally) bytes() int64 {
	if y.missing == 0 {
		return 0
	}
	return tallyBytes + int64(cap(y.state.Log))*int64(unsafe.Sizeof(algorithm.Stamp{}))
}

func cloneState(s algorithm.State) algorithm.State {
	s.Log = slices.Clone(s.Log)
	return s
}

// under returns a copy of the tally that counts by the given rule. The zero tally is empty.
func (y *tally) under(rule *algorithm.Rule, now int64) tally {
	carried := *y
	carried.rule = rule
	if y.rule != nil {
		carried.state = rule.Carry(y.rule, cloneState(y.state), now)
	}
	return carried
}

func (y *tally) used(s algorithm.State, now int64) int64 { return y.rule.Used(y.rule, s, now) }

// plus returns a state with more units used. It does not change s.
func (y *tally) plus(s algorithm.State, now, units int64) algorithm.State {
	return y.rule.Spend(cloneState(s), now, algorithm.Held{}, units)
}

// follow brings the tally up to date with its copy, and returns by how many units it is ahead of the copy.
func (y *tally) follow(copied algorithm.State, now int64) (ahead int64) {
	y.state = y.rule.Merge(y.state, cloneState(copied), now)
	ahead = max(0, y.used(y.state, now)-y.used(copied, now))
	if ahead > y.missing {
		y.state = y.plus(copied, now, y.missing)
		return y.missing
	}
	return ahead
}

// reserved returns how many units a holder reserves for reports. Units that the rule has forgotten need no room.
func (y *tally) reserved(now int64) int64 {
	if y.missing == 0 {
		return 0
	}
	return min(y.missing, y.used(y.state, now))
}

// charge adds a cost, even beyond the limit.
func (y *tally) charge(now int64, c *Call) {
	y.state = y.rule.Spend(y.rule.Open(y.state, now, c.Window), now, algorithm.Held{}, c.Cost)
	y.missing = min(y.missing+c.Cost, limit.MaxCost)
	if c.Hold.Kind != algorithm.NoHold {
		y.held = min(y.held+c.Cost, limit.MaxCost)
	}
	y.takenAt = now
}

// refund takes a cost back, as far as the tally has been charged.
func (y *tally) refund(now int64, c *Call) {
	cost := min(c.Cost, y.missing-y.held)
	if c.Hold.Kind != algorithm.NoHold {
		cost = min(c.Cost, y.held)
		y.held -= cost
	}
	y.missing -= cost
	y.rule.Apply(&algorithm.Charge{Mode: algorithm.Refund, Cost: cost, Age: c.Age}, &y.state, new(limit.Verdict), now)
}

// confirm records that the owner has counted some of the missing units.
func (y *tally) confirm(units int64) { y.missing = max(y.held, y.missing-units) }
