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
	allowed := c.byKey(func(r *history.Record) bool { return r.ByOwner() && r.Allowed && !c.Keys.Class(r.Key).Holds() })
	byFallback := c.byKey(func(r *history.Record) bool { return r.Source == history.Fallback })
	worst := map[*scenario.Class]int64{}
	keys := map[*scenario.Class]int{}
	for key, checks := range allowed {
		class := c.Keys.Class(key)
		lost := largestRise(Capacity(class), checks, byFallback[key]) - c.refillDuring(class, checks)
		if lost > 0 {
			worst[class] = max(worst[class], lost)
			keys[class]++
		}
	}
	var lines []Line
	for _, class := range c.Keys.Classes() {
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

// largestRise returns the most that an allowed check found beyond what it should have found. It counts down from the
// whole capacity, and also from what each earlier check had left.
//
// An owner may count a request that on_failure denies. The request is refunded later, so its cost may come back once.
func largestRise(capacity int64, checks, byFallback []*history.Record) int64 {
	calls := slices.SortedFunc(slices.Values(checks), byCall)
	answers := slices.SortedFunc(slices.Values(checks), byReturn)
	fallbacks := slices.SortedFunc(slices.Values(byFallback), byReturn)
	rise := riseSince(math.MinInt64, capacity, calls, answers)
	for i, earlier := range answers {
		left := int64(earlier.Remaining)
		confirmed := int64(earlier.Cost) + costAnsweredBefore(earlier.Call, answers)
		left += refundable(earlier.Return, capacity-left-confirmed, fallbacks)
		rise = max(rise, riseSince(earlier.Return, left, calls, answers[i:]))
	}
	return rise
}

// riseSince counts down from what was left at the start, and returns the most that a later check found beyond that
// count. It does not compare checks that overlap, because the owner may have decided them in either order.
func riseSince(start, left int64, calls, answers []*history.Record) (rise int64) {
	for _, r := range calls {
		if r.Call <= start {
			continue
		}
		for answers[0].Return < r.Call { // ends at r itself, if not before
			if answers[0].Call > start {
				left -= int64(answers[0].Cost)
			}
			answers = answers[1:]
		}
		found := int64(r.Remaining) + int64(r.Cost)
		rise = max(rise, found-left)
	}
	return rise
}

// refundable returns how much of the usage at a given time may be refunded later. Unconfirmed is the part of that usage
// that no owner's answer explains. The fallbacks are in the order of their answers.
//
// A node reports the requests that on_failure allowed before it refunds those that it denied. So by the time a refund
// arrives, the node's earlier allowed requests are counted, and that much of the unconfirmed usage stays.
func refundable(at, unconfirmed int64, fallbacks []*history.Record) (total int64) {
	type sums struct{ allowed, denied, refundable int64 }
	nodes := map[uint16]sums{}
	for _, r := range fallbacks {
		if r.Call >= at {
			continue
		}
		node := nodes[r.Node]
		if r.Allowed {
			node.allowed += int64(r.Cost)
		} else {
			node.denied += int64(r.Cost)
			node.refundable = max(node.refundable, min(node.denied, unconfirmed-node.allowed))
		}
		nodes[r.Node] = node
	}
	for _, node := range nodes {
		total += node.refundable
	}
	return total
}

// costAnsweredBefore returns the cost of the checks that were answered before the given time.
func costAnsweredBefore(at int64, checks []*history.Record) (cost int64) {
	for _, r := range checks {
		if r.Return < at {
			cost += int64(r.Cost)
		}
	}
	return cost
}

func byCall(a, b *history.Record) int   { return cmp.Compare(a.Call, b.Call) }
func byReturn(a, b *history.Record) int { return cmp.Compare(a.Return, b.Return) }
