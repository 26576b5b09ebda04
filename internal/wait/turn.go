package wait

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// A Turn is a stretch of time in a leaky bucket's queue that this process has paid for. The call runs at its start,
// and no other call runs before its end. The zero Turn is no turn.
type Turn struct {
	start  time.Time
	length time.Duration
	doubt  time.Duration // how much earlier the turn may start at the owner, because the check took that long
	price  price
}

// A price says how much of a queue's time a cost takes.
type price struct {
	rule   *algorithm.Rule
	cost   int64
	length time.Duration // of a turn with that cost
	// exact means that only calls with the same cost may use the turn, because a limit counts requests, or because other
	// limits were charged too.
	exact bool
}

// TurnOf returns the turn of a request whose check was sent and answered at the given times. It returns the zero Turn
// if no other request could take the place of this request.
func TurnOf(req *limit.Request, v *limit.Verdict, sent, answered time.Time) Turn {
	if !v.Allowed || v.Delay <= 0 || req.Peek {
		return Turn{}
	}
	var queue limit.Verdict
	for _, l := range verdicts.Limits(v) {
		if l.Rule == nil || l.Held > 0 || algorithm.RuleOf(l.Rule).Holds() { // the next request would run without a hold
			return Turn{}
		}
		if l.Delay == v.Delay && !l.Rule.Shadow {
			queue = l
		}
	}
	length := queue.ResetAfter - queue.Delay
	if !verdicts.ByOwner(queue.Source) || length <= 0 {
		return Turn{}
	}
	exact := v.Limits() != nil || queue.Rule.PerRequest
	return Turn{
		start:  answered.Add(v.Delay),
		length: length,
		doubt:  answered.Sub(sent),
		price:  price{rule: algorithm.RuleOf(queue.Rule), cost: requests.Units(req), length: length, exact: exact},
	}
}

// isSameRule compares rules by value, because the Go client may have several copies of one rule.
func isSameRule(a, b *algorithm.Rule) bool {
	return a.Name == b.Name && a.Tier == b.Tier && a.Spec == b.Spec
}

func (t *Turn) end() time.Time { return t.start.Add(t.length) }

// cut returns the earliest turn for a cost that lies within t and does not start before now, and what remains after it.
func (t *Turn) cut(cost int64, now time.Time) (first, rest Turn, fits bool) {
	if t.price.exact && cost != t.price.cost {
		return first, rest, false
	}
	first = *t
	if now.After(t.start) {
		first.start = now
	}
	room := t.end().Sub(first.start)
	needed := float64(t.price.length) * (float64(cost) / float64(t.price.cost))
	if needed > float64(room) {
		return first, rest, false
	}
	first.length = max(1, time.Duration(needed))
	rest = *t
	rest.start = first.end()
	rest.length = room - first.length
	return first, rest, true
}

// join extends t by the next turn, if no other call can have a turn between them. It reports whether it did.
func (t *Turn) join(next *Turn) bool {
	a, b := t.price, next.price
	if !isSameRule(a.rule, b.rule) || a.exact != b.exact || a.exact && a.cost != b.cost {
		return false
	}
	shortestTurn := a.rule.Window / time.Duration(max(1, a.rule.Limit))
	longestGap := next.start.Sub(t.end()).Abs() + max(t.doubt, next.doubt)
	if longestGap >= shortestTurn/2 {
		return false
	}
	t.length += next.length
	return true
}

// isIn reports whether the queue still reaches to the end of t. It does not after a reset or a refund, and the owner
// then gives the time to other calls. now is when the verdict arrived.
func (t *Turn) isIn(queue *limit.Verdict, now time.Time) bool {
	const rounding = time.Millisecond
	return queue.ResetAfter+t.doubt+rounding >= t.end().Sub(now)
}
