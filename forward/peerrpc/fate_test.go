package peerrpc

import (
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// slowDecider takes a while, and then gives the same result to every call.
type slowDecider struct {
	table
	steady
	takes  time.Duration
	result owner.Result
}

func (d *slowDecider) DecideFrame(_, _ int64, calls []owner.Call, results []owner.Result, _ owner.Late, _ uint64) {
	time.Sleep(d.takes)
	for i := range calls {
		results[i] = d.result
	}
}

func TestTheFateOfACallThatTimedOut(t *testing.T) {
	const late = 300 * time.Millisecond
	allowed := owner.Result{Verdict: limit.Verdict{Allowed: true}}
	awaitsReplica := owner.Result{Err: owner.ErrLater, Taken: true}
	for name, c := range map[string]struct {
		takes         time.Duration
		result        owner.Result
		atOnce, later batch.Fate
	}{
		"allowed late":               {late, allowed, batch.Pending, batch.Counted},
		"denied late":                {late, owner.Result{}, batch.Pending, batch.Denied},
		"full":                       {late, owner.Result{Err: owner.ErrFull}, batch.Pending, batch.Failed},
		"waits for the replica":      {0, awaitsReplica, batch.Counted, batch.Counted},
		"late, and then the replica": {late, awaitsReplica, batch.Pending, batch.Counted},
		"parked without an answer":   {0, owner.Result{Err: owner.ErrLater}, batch.Pending, batch.Unknown},
		"many packets are lost":      {4 * time.Second, allowed, batch.Pending, batch.Counted},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				rule := tokens(t, 10)
				counters := holding(testPartitions)
				counters.Learn(rule)
				cfg := serverConfig("owner", counters)
				cfg.Decider = &slowDecider{table: counters, takes: c.takes, result: c.result}
				_, err := newPairWith(t, cfg).check(rule, "k", 1, 50*time.Millisecond)
				unanswered, ok := errors.AsType[*batch.Unanswered](err)
				if !ok || !errors.Is(err, forward.ErrTimeout) {
					t.Fatalf("got %v", err)
				}
				atOnce := unanswered.Fate()
				time.Sleep(5 * time.Second)
				if later := unanswered.Fate(); atOnce != c.atOnce || later != c.later {
					t.Errorf("the fate is %v and then %v, want %v and %v", atOnce, later, c.atOnce, c.later)
				}
			})
		})
	}
}
