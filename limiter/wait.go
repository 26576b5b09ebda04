package limiter

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

// Wait is like [Policy.Allow], but waits until the request is allowed. The callers of one process are served in order.
// If ctx ends during the wait, a later caller of this process gets the turn.
//
// Wait returns an error at once if waiting cannot help: a *[limit.DeniedError] if the cost exceeds the limit or the quota
// returns after the deadline of ctx, and [context.DeadlineExceeded] if the request's turn in a leaky bucket would come
// too late. For a policy with [AtOnce], Wait returns an error; use [Policy.Acquire].
//
// A new caller can overtake a waiting caller if it arrives during that caller's first check, or after a reset or a refund
// has freed quota early, or if it gets the turn of a canceled call.
//
// If no owner or server answers, [OnFailure] decides the check. With [limit.FailDeny], callers that are already waiting keep
// their places until a check is answered again. With RINGLIMIT_SERVERS, they also do so while the servers refuse the token,
// so give ctx a deadline.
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
	return p.await(ctx, p.request(key, requestCost(n)))
}

// Acquire is like [Policy.Wait] for a job that holds something while it runs: a slot of a policy with [AtOnce], or the
// policy's [Estimate], by default 1 unit. Settle the hold when the job ends, with the job's real cost:
//
//	hold, err := tokens.Acquire(ctx, "model")
//	if err != nil {
//		return err
//	}
//	defer hold.Settle(limit.AsHeld) // only the first call has an effect
//	answer := ask(prompt)
//	hold.Settle(answer.Tokens)
//
// A slot that this process frees goes to its next caller at once. The hold lasts until it is settled or the process ends,
// even if ctx ends earlier.
//
// A caller in another process gets a slot only if the slot stays free for up to 300 ms, so a process with a backlog keeps
// its slots.
func (p *Policy) Acquire(ctx context.Context, key string) (*limit.Hold, error) {
	p.warnOfUnusedCost("AcquireN")
	p.warnOfUnusedValues()
	return p.acquire(ctx, p.holdingRequest(key))
}

// AcquireN is like [Policy.Acquire] for a job that is expected to cost n units. It holds those units in place of the
// policy's [Estimate], even if the policy has none. With [AtOnce], every job takes one slot, whatever n is.
func (p *Policy) AcquireN(ctx context.Context, key string, n int64) (*limit.Hold, error) {
	if n < 0 && !p.limit.Shadow {
		return nil, &limit.InputError{Field: "estimate", Problem: fmt.Sprintf("is %d; it must not be negative", n)}
	}
	p.warnOfUnusedValues()
	req := p.holdingRequest(key)
	if !p.isConcurrency() {
		req.Estimate = min(max(n, 1), limit.MaxCost)
	}
	return p.acquire(ctx, req)
}

// holdingRequest returns a request that holds a slot or an estimate.
func (p *Policy) holdingRequest(key string) limit.Request {
	req := p.request(key, 0)
	if p.limit.Estimate == 0 && !p.isConcurrency() {
		holding := p.limit
		holding.Estimate = limit.DefaultEstimate // a check holds units only of a limit with an estimate
		req.Limit = &holding
	}
	return req
}

// acquire waits until req is allowed, and returns what it holds.
func (p *Policy) acquire(ctx context.Context, req limit.Request) (*limit.Hold, error) {
	if req.Limit.Estimate == 0 && !p.isConcurrency() {
		return nil, p.await(ctx, req)
	}
	req.Holds = new(limit.Holds)
	err := p.await(ctx, req)
	return req.Holds.Hold(), err
}

// await returns nil once req is allowed and its turn has come.
func (p *Policy) await(ctx context.Context, req limit.Request) error {
	p.warnIfCounted(ctx, &req)
	caller := wait.Caller{Request: req, Check: p.check, Sleep: wait.Sleep}
	if req.Cost == Free || p.limit.Shadow {
		return caller.Admitted(ctx)
	}
	ctx = wait.WithPause(ctx, p.pauseOf(req.Key).left)
	if p.limiter.backend.Wait != nil {
		return p.limiter.backend.Wait(ctx, req)
	}
	caller.Lines = &p.limiter.waiting
	caller.SitsOut = isTemporary
	return caller.Admitted(ctx)
}

// isTemporary reports whether a check that has failed with err may succeed a moment later.
func isTemporary(err error) bool {
	_, isRefused := errors.AsType[interface {
		error
		Refused()
	}](err)
	if isRefused || errors.Is(err, node.ErrLeft) {
		return false
	}
	failure, ok := errors.AsType[interface {
		error
		Unavailable() bool
	}](err)
	return ok && failure.Unavailable()
}
