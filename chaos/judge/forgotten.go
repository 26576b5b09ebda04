package judge

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// forgotten judges whether owners kept the usage that they had confirmed.
//
// Totals can hide a loss. If a crash forgets 3 requests, and 5 others are counted although they timed out, owners
// still allow less than the limit. The answers show the loss: after an owner has said that 20 remain, a later check
// must not find 23.
func (c *Case) forgotten() []Line {
	allowed := map[uint32][]*history.Record{}
	for r := range c.History.Records() {
		if r.ByOwner() && r.Allowed && !c.Keys.Class(r.Key).Holds() {
			allowed[r.Key] = append(allowed[r.Key], r)
		}
	}
	worst := map[*scenario.Class]int64{}
	keys := map[*scenario.Class]int{}
	for key, checks := range allowed {
		class := c.Keys.Class(key)
		lost := largestRise(checks) - c.refillDuring(class, checks)
		if lost > 0 {
			worst[class] = max(worst[class], lost)
			keys[class]++
		}
	}
	var lines []Line
	classes := c.Keys.Classes()
	for i := range classes {
		class := &classes[i]
		if !class.Holds() {
			name := fmt.Sprintf("%s: confirmed usage that was forgotten, a key", class.Name)
			lines = append(lines, bound(name, c.promised(class), worst[class], "%d keys", keys[class]))
		}
	}
	return lines
}

// refillDuring returns how much of the limit may have come back between the first and the last of the checks.
func (c *Case) refillDuring(class *scenario.Class, checks []*history.Record) int64 {
	first := slices.MinFunc(checks, byCall).Call
	last := slices.MaxFunc(checks, byReturn).Return
	return Admits(class, c.wall(first), c.wall(last)) - Capacity(class)
}

// largestRise returns the most that an allowed check found beyond what an earlier check had left. It does not compare
// checks that overlap, because the owner may have decided them in either order.
func largestRise(checks []*history.Record) (rise int64) {
	answers := slices.SortedFunc(slices.Values(checks), byReturn)
	left := int64(math.MaxInt64)
	for _, r := range slices.SortedFunc(slices.Values(checks), byCall) {
		for answers[0].Return < r.Call { // ends at r itself, if not before
			left = min(left, int64(answers[0].Remaining))
			answers = answers[1:]
		}
		found := int64(r.Remaining) + int64(r.Cost)
		rise = max(rise, found-left)
	}
	return rise
}

func byCall(a, b *history.Record) int   { return cmp.Compare(a.Call, b.Call) }
func byReturn(a, b *history.Record) int { return cmp.Compare(a.Return, b.Return) }
