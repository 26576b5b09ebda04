package waiters

import (
	"context"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// A pause is an ordinary counter beside the limit's counter: a log with room for one request, whose window is the
// longest pause. It is therefore replicated, handed off and stored like any charge. Pause charges it as of the time
// from which the window ends with the pause, so overlapping pauses end at the latest time.

// pauseTimeout is how long Pause waits for the owners. The node goes on trying until the pause is over.
const pauseTimeout = 2 * time.Second

func newPauseRule() *algorithm.Rule {
	spec := limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: 1, Window: wait.LongestPause, Durability: limit.DurabilitySync}
	rule, _ := algorithm.NewRule(spec) // the spec is valid
	rule.OnFailure = limit.FailDeny
	return rule
}

// Pause keeps all waiters from the limits and keys of the checks, for the time d. It returns when the owners have the
// pause, and is safe to repeat.
func (s *Service) Pause(ctx context.Context, checks []limit.Request, d time.Duration) error {
	if d < 0 || d > wait.LongestPause {
		return &limit.InputError{Field: "duration_ms", Problem: fmt.Sprintf("is %v; a pause lasts at most an hour, and is not negative", d)}
	}
	g, err := s.newGroup(&wait.Waiter{Checks: checks, Holds: true})
	if err != nil || d == 0 {
		return err
	}
	if g.IsLocalOnly {
		return pauseUnconfirmed{}
	}
	chargedAt := s.steps.Now() + int64(d-wait.LongestPause)
	var charges []*hold.Hold
	for i := range g.members {
		m := &g.members[i]
		if m.Rule.Shadow {
			continue
		}
		charge := s.steps.Holds.Charge(m.Counter.Pause(), s.pauseRule, 1, chargedAt)
		if charge == nil {
			return hold.ErrTooMany
		}
		s.steps.Holds.Send(charge)
		charges = append(charges, charge)
	}
	return confirmPause(ctx, charges)
}

func confirmPause(ctx context.Context, charges []*hold.Hold) error {
	confirming, cancel := context.WithTimeout(ctx, pauseTimeout)
	defer cancel()
	for _, charge := range charges {
		if charge.Confirm(confirming) == nil {
			continue
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return pauseUnconfirmed{}
	}
	return nil
}

type pauseUnconfirmed struct{}

func (pauseUnconfirmed) Error() string {
	return "ringlimit: an owner has not confirmed the pause; it is safe to retry"
}

// Unavailable makes servers answer 503, since another node can be asked.
func (pauseUnconfirmed) Unavailable() bool { return true }
