package limiter

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

// modelLimits are a provider's limits.
type modelLimits struct {
	*Group
	slots, tokens, requests *Policy
}

func modelOf(rl *Limiter) modelLimits {
	m := modelLimits{
		slots:    rl.Policy("slots", 2, AtOnce),
		tokens:   rl.Policy("tokens", 1000, time.Hour, Estimate(100)),
		requests: rl.Policy("requests", 10, time.Hour),
	}
	m.Group = rl.Group(m.slots, m.tokens, m.requests)
	return m
}

// left returns the slots, tokens and requests that remain for the key "model".
func (m modelLimits) left(t *testing.T) string {
	return fmt.Sprint(remainingOf(t, m.slots, "model"), remainingOf(t, m.tokens, "model"), remainingOf(t, m.requests, "model"))
}

func TestAGroupTakesAllOrNothing(t *testing.T) {
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		model := modelOf(rl)
		hold, err := model.Acquire(t.Context(), "model", 600)
		expect(t, "Acquire", err, nil)
		expect(t, "during the call", model.left(t), "1 400 9")
		hold.Settle(700)
		pass(time.Second)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err = model.Acquire(ctx, "model", 301)
		expect(t, "a call whose whole cost does not fit", outcomeOf(err), "denied")
		_, err = model.tokens.AcquireN(ctx, "model", 301)
		expect(t, "the same for one policy", outcomeOf(err), "denied")
		expect(t, "afterward", model.left(t), "2 300 9")

		hold, err = model.Acquire(ctx, "model", 0)
		expect(t, "a free call", err, nil)
		expect(t, "during a free call", model.left(t), "1 300 9")
		hold.Settle(0)
	})
}

func TestAnInvalidGroupNamesTheCause(t *testing.T) {
	rl, _ := logOf()
	other, _ := logOf()
	calls := rl.Policy("calls", 10, time.Hour)
	for cause, group := range map[string]*Group{
		"the group is empty":                  rl.Group(),
		"policy 2 of the group is nil":        rl.Group(calls, nil),
		`"calls" is in the group twice`:       rl.Group(calls, calls.WithLimit(5)),
		`"theirs" belongs to another Limiter`: rl.Group(calls, other.Policy("theirs", 10, time.Hour)),
	} {
		_, acquireErr := group.Acquire(t.Context(), "model", 1)
		_, transportErr := roundTrip(t.Context(), group.Transport(emptyProvider{}), "model")
		for _, err := range []error{acquireErr, transportErr, group.Pause("model", time.Second)} {
			if err == nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("got %v, want %s", err, cause)
			}
		}
	}
	_, err := rl.Group(calls, rl.Policy("calls", 2, time.Second)).Acquire(t.Context(), "model", 1)
	expect(t, "one name with two periods", err, nil)
	_, err = rl.Group(calls).Acquire(t.Context(), "model", -1)
	_, isInvalid := errors.AsType[*limit.InputError](err)
	expect(t, "a negative cost is invalid", isInvalid, true)
}

func TestAPauseHoldsBackOtherProcesses(t *testing.T) {
	inEachWay(t, func(t *testing.T, newChecker checkerMaker) {
		checker := newChecker(nil)
		ours, theirs := modelOf(New(checker)), modelOf(New(checker))
		began := checker.Now()
		expect(t, "Pause", ours.Pause("model", 5*time.Second), nil)
		expect(t, "another key", theirs.requests.Wait(t.Context(), "other"), nil)
		expect(t, "an ordinary check", mustAllow(t, theirs.requests, "model", 1), true)
		expect(t, "their wait", checker.Now().Sub(began), 0)
		expect(t, "one of the group's policies", theirs.requests.Wait(t.Context(), "model"), nil)
		expect(t, "its wait", checker.Now().Sub(began).Truncate(time.Second), 5*time.Second)
	})
}

func TestAUserPassesTheBacklogOfABatch(t *testing.T) {
	const job = 2 * time.Second
	for priority, longest := range []time.Duration{2 * job, job} {
		bubble.Test(t, func(t *testing.T) {
			node := nodeWith(t, nil)
			newProcess := func() *Group {
				rl := New(node)
				return rl.Group(rl.Policy("slots", 1, AtOnce))
			}
			run := func(ctx context.Context, g *Group, opts ...WaitOption) {
				if hold, err := g.Acquire(ctx, "model", 1, opts...); err == nil {
					time.Sleep(job)
					hold.Settle(limit.AsHeld)
				}
			}
			ctx, cancel := context.WithCancel(t.Context())
			var all sync.WaitGroup
			batch := newProcess()
			for range 20 {
				all.Go(func() { run(ctx, batch) })
			}
			time.Sleep(job + job/2)
			began := time.Now()
			run(ctx, newProcess(), Priority(priority))
			if waited := time.Since(began) - job; waited > longest {
				t.Errorf("with priority %d, the user has waited for %v", priority, waited)
			}
			cancel()
			all.Wait()
		})
	}
}

func TestAWaiterFallsBackOnlyIfItHasAskedTo(t *testing.T) {
	for name, test := range map[string]struct {
		option   Option
		isServed bool
	}{
		"by default": {quiet(), false},
		"FailDeny":   {OnFailure(limit.FailDeny), false},
		"FailLocal":  {OnFailure(limit.FailLocal), true},
		"FailAllow":  {OnFailure(limit.FailAllow), true},
		"a dry run":  {Shadow(), true},
	} {
		bubble.Test(t, func(t *testing.T) {
			model := modelOf(New(unreachableServers(t), quiet(), test.option))
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			hold, err := model.Acquire(ctx, "model", 10)
			hold.Settle(10)
			expect(t, name+": the call is served", err == nil, test.isServed)
			expect(t, name+": the call has used up its time", ctx.Err() != nil, !test.isServed)
		})
	}
}

func TestAWrapperWithOnlyCheckCanWaitForOnePolicy(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		model := modelOf(New(struct{ front.Checker }{nodeWith(t, nil)}))
		var holds [3]*limit.Hold
		var all sync.WaitGroup
		for i := range holds {
			all.Go(func() { holds[i], _ = model.slots.Acquire(t.Context(), "model") })
			synctest.Wait()
		}
		expect(t, "the third job waits", holds[2] == nil, true)
		holds[0].Settle(0)
		all.Wait()
		expect(t, "the third job has a slot", holds[2] != nil, true)

		hold, err := model.tokens.AcquireN(t.Context(), "model", 600)
		expect(t, "AcquireN", err, nil)
		hold.Settle(700)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err = model.tokens.AcquireN(ctx, "model", 301)
		expect(t, "a call whose whole cost does not fit", outcomeOf(err), "denied")
	})
	_, err := modelOf(New(struct{ front.Checker }{ringlimittest.New(nil)})).Acquire(t.Context(), "model", 1)
	if err == nil || !strings.Contains(err.Error(), "embed") {
		t.Errorf("a group of three returns %v", err)
	}
}
