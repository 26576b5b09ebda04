package owner

import (
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

const (
	// ClaimLife is how long a claim lasts after its waiter's latest request.
	ClaimLife = 3 * time.Second
	// MaxClaims is how many claims a counter has at most.
	MaxClaims = 1024
)

// A Claim is a waiter's position among the waiters of a counter. A Peek with a Claim leaves or renews it, for the
// call's cost. A Take with a Claim does the same, and ends the claim if it is charged. Both pass only if their cost
// fits beside the claims of earlier rank.
//
// The durations count from the call, so that the nodes' clocks need not agree.
type Claim struct {
	Waiter uint64 // a random id, which also breaks ties of Rank
	Rank   int64  // the lowest is served first

	Age     time.Duration // since the waiter's first request
	ReadyIn time.Duration // the longest Standing.Wait that is left at any of the waiter's counters
	Lasts   time.Duration // at most ClaimLife; a Peek with 0 withdraws the claim

	// Waker, unless it is nil, is told when a claim that was denied fits, or when its counter moves to another node.
	Waker Waker
}

// A Waker tells waiters to ask again.
type Waker interface {
	// Wake is called under a partition's lock, so it must not block or use the table.
	Wake(waiter uint64)
}

// A Standing is what an owner says about a claim, in addition to its verdict.
type Standing struct {
	// Wait is when a denied claim will probably fit, after the claims ahead of it. It is 0 if that is unknown, as for a
	// slot. The verdict's RetryAfter leaves the claims out, because they may be withdrawn.
	Wait time.Duration
	// Claims is how many claims the counter has, including this one. It is 0 if the owner has not kept the claim, and
	// will therefore wake nobody.
	Claims int64
}

func (s Standing) addTo(v *limit.Verdict) {
	v.Held = s.Claims
	if !v.Allowed {
		v.Delay = s.Wait
	}
}

// CutStanding removes the Standing from the answer to a Peek with a Claim, and returns it. The Standing travels in
// fields that such an answer does not use.
func CutStanding(v *limit.Verdict) Standing {
	s := Standing{Claims: v.Held}
	v.Held = 0
	if !v.Allowed {
		s.Wait = max(v.RetryAfter, v.Delay)
		v.Delay = 0
	}
	return s
}
