package engine

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A turn in a leaky bucket's queue cannot be given back, because the next request would then get the same turn
// as the last request in the queue. So a request with a MaxDelay looks at its queues before it is charged.
// Requests that look at the same moment see the same queue, and may still get a later turn than they saw.

// lateTurn is the denial of a limit whose next turn comes too late for a request.
type lateTurn struct {
	winner int // the limit's index in scratch.matches.Winners
	denial limit.Verdict
}

// delaysRequests reports whether a rule can make an allowed request wait.
func delaysRequests(rule *algorithm.Rule) bool {
	return rule.Algorithm == limit.LeakyBucket && !rule.Police && !rule.Shadow
}

// askInTime is ask for a request that waits at most maxDelay for its turn.
func (e *Engine) askInTime(ctx context.Context, s *scratch, maxDelay time.Duration) error {
	for i := range s.matches.Winners {
		w := &s.matches.Winners[i]
		if !delaysRequests(w.Rule) || w.Missing != "" {
			continue
		}
		queue, err := e.peek(ctx, s.terms, w)
		if err != nil {
			return err
		}
		if queue.Allowed && queue.Delay > maxDelay {
			s.late = append(s.late, lateTurn{winner: i, denial: lateDenial(&queue, maxDelay)})
		}
	}
	s.terms.Refused = len(s.late) > 0
	return e.ask(ctx, s)
}

// peek returns how one limit would decide the request.
func (e *Engine) peek(ctx context.Context, terms Terms, w *match.Winner) (v limit.Verdict, err error) {
	call := owner.Call{LocalOnly: terms.LocalOnly}
	terms.Mode = algorithm.Peek
	terms.fill(&call.Charge, w)
	err = e.cfg.Counters.Decide(ctx, &call, &v)
	return v, err
}

func lateDenial(queue *limit.Verdict, maxDelay time.Duration) limit.Verdict {
	return limit.Verdict{
		Reason:     limit.TurnTooLate,
		Source:     queue.Source,
		Rule:       queue.Rule,
		Limit:      queue.Limit,
		InUse:      queue.InUse,
		RetryAfter: queue.Delay - maxDelay,
		ResetAfter: queue.ResetAfter,
	}
}

// denyLateTurns writes the denials to the limits' verdicts. A limit that denies the request for another reason,
// such as a block, keeps its verdict.
func denyLateTurns(limits []limit.Verdict, turns []lateTurn) {
	for i := range turns {
		if v := &limits[turns[i].winner]; v.Allowed {
			*v = turns[i].denial
		}
	}
}
