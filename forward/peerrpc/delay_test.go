package peerrpc

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// delayer is a dataconn.Poster that delays whatever it is asked to.
type delayer struct{}

func (delayer) Ready() bool       { return true }
func (delayer) Post([]byte)       {}
func (delayer) Delay([]byte) bool { return true }
func (delayer) Flush()            {}

func TestWhichRepliesWaitForTheLateAnswer(t *testing.T) {
	unreplicated, err := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: 5, Window: time.Hour, Durability: limit.DurabilityNone})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name   string
		change func(a *answerer)
		want   bool
	}{
		{"a group", func(*answerer) {}, true},
		{"one call", func(a *answerer) { a.calls = a.calls[:1] }, true},
		{"two requests", func(a *answerer) { a.groups = 2 }, false},
		{"the late call is not counted yet", func(a *answerer) { a.results[0].Taken = false }, false},
		{"the late call fails closed", func(a *answerer) { a.calls[0].FailsClosed = true }, true},
		{"the other call fails closed", func(a *answerer) { a.calls[1].FailsClosed = true }, false},
		{"the other call has no copies", func(a *answerer) { a.calls[1].Rule = unreplicated }, false},
		{"the other call holds units", func(a *answerer) { a.calls[1].Hold.Kind = algorithm.Resumed }, false},
		{"the other call takes the last unit", func(a *answerer) { a.results[1].Verdict.Remaining = 0 }, false},
		{"the other call is denied", func(a *answerer) { a.results[1] = owner.Result{} }, false},
	} {
		a := &answerer{poster: delayer{}}
		a.groups = 1
		a.calls, _ = joinedCalls(callOf(tokens(t, 5), "rate", 1), callOf(tokens(t, 5000), "daily", 1))
		a.results = []owner.Result{{Err: owner.ErrLater, Taken: true}, {Verdict: limit.Verdict{Allowed: true, Remaining: 4000}, Taken: true}}
		c.change(a)
		if got := a.delayReply(1); got != c.want {
			t.Errorf("%s: delayed: %t", c.name, got)
		}
	}
}
