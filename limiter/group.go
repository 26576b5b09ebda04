package limiter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// A Group is a set of policies that a call has to fit all at once, such as a provider's limits on calls at once, tokens and
// requests. A call that waits for a Group holds nothing meanwhile, so the order of the policies does not matter.
// A Group is safe for concurrent use.
type Group struct {
	limiter  *Limiter
	policies []*Policy
	err      error // of an invalid group
}

// Group combines policies of this Limiter. A policy may be in any number of groups, and shares its counters with all its other
// uses.
//
//	model := rl.Group(slots, tokens, requests)
//
// If there is no policy, or a policy appears twice or belongs to another Limiter, all uses of the group return an error.
func (l *Limiter) Group(policies ...*Policy) *Group {
	g := &Group{limiter: l, policies: slices.Clone(policies)}
	g.err = g.validate()
	return g
}

// alone returns the group that has only this policy.
func (p *Policy) alone() *Group { return &Group{limiter: p.limiter, policies: []*Policy{p}} }

func (g *Group) validate() error {
	if len(g.policies) == 0 {
		return errors.New("limiter: the group is empty; pass at least one policy to Group")
	}
	for i, p := range g.policies {
		isSame := func(other *Policy) bool { return requests.ShareCounters(&p.limit, &other.limit) }
		switch {
		case p == nil:
			return fmt.Errorf("limiter: policy %d of the group is nil", i+1)
		case p.limiter != g.limiter:
			return fmt.Errorf("limiter: the limit %q belongs to another Limiter than its group", p.limit.Name)
		case slices.ContainsFunc(g.policies[:i], isSame):
			return fmt.Errorf("limiter: the limit %q is in the group twice", p.limit.Name)
		}
	}
	return nil
}

// A WaitOption changes how a call waits for a [Group].
type WaitOption func(*waitOptions)

type waitOptions struct{ priority int }

// Priority moves a call ahead by 30 seconds for each level, or back if the level is negative. So a call with priority 1 passes
// the calls that have been first in their processes' queues for less than 30 seconds, and nobody waits forever. The default is 0.
func Priority(level int) WaitOption {
	return func(o *waitOptions) { o.priority = level }
}

func priorityOf(opts []WaitOption) int {
	var o waitOptions
	for _, apply := range opts {
		apply(&o)
	}
	return o.priority
}

// Acquire waits until a call fits all policies of the group, and then takes from all of them. Settle the hold when the call ends,
// with its real cost:
//
//	hold, err := model.Acquire(ctx, "model", mostTokens)
//	if err != nil {
//		return err
//	}
//	defer hold.Settle(limit.AsHeld) // only the first call has an effect
//	answer := ask(prompt)
//	hold.Settle(answer.Tokens)
//
// The policies with an [Estimate] hold the cost. If no policy has one, the only policy without [AtOnce] does. A policy with
// AtOnce holds one slot, and any other policy counts one request. A call that costs 0 takes only slots. The hold lasts until it
// is settled or the process ends, even if ctx ends earlier.
//
// Calls wait and fail as in [Policy.Wait].
func (g *Group) Acquire(ctx context.Context, key string, cost int64, opts ...WaitOption) (*limit.Hold, error) {
	if g.err != nil {
		return nil, g.err
	}
	if cost < 0 {
		return nil, &limit.InputError{Field: "cost", Problem: fmt.Sprintf("is %d; it must not be negative", cost)}
	}
	return g.acquire(ctx, key, requestCost(cost), priorityOf(opts))
}

// acquire takes the cost as a [wait.Waiter] has it.
func (g *Group) acquire(ctx context.Context, key string, cost int64, priority int) (*limit.Hold, error) {
	for _, p := range g.policies {
		p.warnOfUnusedValues()
	}
	answer, err := g.await(ctx, wait.Waiter{Checks: g.checks(key), Cost: cost, Holds: true, Priority: priority})
	return answer.Hold, err
}

func (g *Group) checks(key string) []limit.Request {
	checks := make([]limit.Request, len(g.policies))
	for i, p := range g.policies {
		checks[i] = p.request(key, 0)
	}
	return checks
}

// await returns once w is allowed and its turn has come. w has one check for each policy.
func (g *Group) await(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	w.FallsBack = true
	for i, p := range g.policies {
		p.warnIfCounted(ctx, &w.Checks[i])
		w.FallsBack = w.FallsBack && (p.options.asksToFallBack || p.limit.Shadow)
	}
	if g.isDryRun() {
		return g.countDryRun(ctx, w)
	}
	answer, err := g.limiter.waiting.Wait(ctx, w)
	if err == nil && !answer.Verdict.Allowed {
		err = &limit.DeniedError{Verdict: answer.Verdict}
	}
	return answer, err
}

func (g *Group) isDryRun() bool {
	return !slices.ContainsFunc(g.policies, func(p *Policy) bool { return !p.limit.Shadow })
}

// countDryRun is await for a group that must neither wait for a server nor fail with it.
func (g *Group) countDryRun(ctx context.Context, w wait.Waiter) (wait.Answer, error) {
	if err := ctx.Err(); err != nil {
		return wait.Answer{}, err
	}
	var slots, units limit.Holds
	for i, p := range g.policies {
		req := plainCheck(&w, i)
		if w.Holds && w.SplitsHold && p.isConcurrency() {
			req.Holds = &slots
		} else if w.Holds {
			req.Holds = &units
		}
		v, err := p.check(ctx, req)
		if err == nil && !v.Allowed { // a ban
			err = &limit.DeniedError{Verdict: v}
		}
		if err != nil {
			slots.Hold().Settle(0)
			units.Hold().Settle(0)
			return wait.Answer{}, err
		}
	}
	return wait.Answer{Hold: units.Hold(), Slots: slots.Hold()}, nil
}

// pauseTimeout bounds the time in which a pause has to reach the owners of its limits.
const pauseTimeout = 5 * time.Second

// Pause holds back the calls of all processes that wait for one of the group's policies with this key, for the time d, which may
// be up to an hour. It never shortens an earlier pause. Running calls, [Policy.Allow] and middlewares are not affected.
// It is safe to retry.
func (g *Group) Pause(key string, d time.Duration) error {
	if g.err != nil {
		return g.err
	}
	return g.pause(g.checks(key), d)
}

func (g *Group) pause(checks []limit.Request, d time.Duration) error {
	if d <= 0 || g.isDryRun() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), pauseTimeout)
	defer cancel()
	return g.limiter.waiting.Acquirer.Pause(ctx, checks, d)
}
