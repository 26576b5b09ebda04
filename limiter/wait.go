package limiter

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Wait is like [Policy.Allow], but waits until the request is allowed. The callers of one process are served in order, and the
// processes take turns, so neither a large call nor a process with few calls is left behind.
//
// Wait returns an error at once if waiting cannot help: a *[limit.DeniedError] if the cost exceeds the limit or the quota
// returns after the deadline of ctx, and [context.DeadlineExceeded] if the request's turn in a leaky bucket would come
// too late. For a policy with [AtOnce], Wait returns an error; use [Policy.Acquire].
//
// If no owner or server answers, Wait keeps waiting, unless the policy has been given [OnFailure] with [limit.FailLocal] or
// [limit.FailAllow].
func (p *Policy) Wait(ctx context.Context, key string) error {
	p.warnOfUnusedCost("WaitN")
	return p.WaitN(ctx, key, 1)
}

// WaitN is like [Policy.Wait] for a request that costs n units. A request that costs 0 is [Free].
func (p *Policy) WaitN(ctx context.Context, key string, n int64) error {
	if p.isConcurrency() {
		return p.errKeepsNoSlot()
	}
	p.warnOfUnusedValues()
	_, err := p.alone().await(ctx, wait.Waiter{Checks: []limit.Request{p.request(key, requestCost(n))}})
	return err
}

// Acquire is like [Group.Acquire] for this policy alone. It holds a slot of a policy with [AtOnce], or the policy's [Estimate],
// by default 1 unit.
func (p *Policy) Acquire(ctx context.Context, key string) (*limit.Hold, error) {
	p.warnOfUnusedCost("AcquireN")
	return p.AcquireN(ctx, key, p.limit.Estimate)
}

// AcquireN is like [Policy.Acquire] for a job that is expected to cost n units. It holds those units in place of the
// policy's [Estimate], even if the policy has none. With [AtOnce], every job takes one slot, whatever n is.
func (p *Policy) AcquireN(ctx context.Context, key string, n int64) (*limit.Hold, error) {
	if n < 0 && !p.limit.Shadow {
		return nil, &limit.InputError{Field: "estimate", Problem: fmt.Sprintf("is %d; it must not be negative", n)}
	}
	return p.alone().acquire(ctx, key, requestCost(max(n, 1)), 0)
}

// newLoop returns the loop in which the callers of a Limiter wait.
func newLoop(b *backend.Abilities) *wait.Loop {
	loop := &wait.Loop{Acquirer: b.Acquirer, SitsOut: isTemporary, MostOpen: wait.MostOpen}
	if loop.Acquirer == nil {
		loop.Acquirer = poller{b.Checker}
	}
	if b.Clock != nil {
		loop.Now = b.Clock.Now
		loop.Sleep = b.Clock.Sleep
		loop.MostOpen = 0
		loop.SitsOut = nil // no time would pass in which a test could end the failure
	}
	return loop
}

// isTemporary reports whether a request that has failed with err may succeed a moment later.
func isTemporary(err error) bool { return requests.IsOutage(err) && !errors.Is(err, node.ErrLeft) }
