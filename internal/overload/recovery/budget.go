// Package recovery limits the work that a node repeats because answers are missing.
//
// A missing answer is usually late rather than lost. If nodes that are short of CPU repeated their messages at the usual
// pace, they would make each other later still, and the cluster would never catch up. So all repeats of a node share one
// [Budget]. Checks, heartbeats and first attempts do not use the budget.
package recovery

import (
	"sync"
	"time"
)

// A Cost estimates the CPU time that a repeat takes on both nodes.
type Cost int

// The costs of the kinds of repeats.
const (
	Report  Cost = 1  // a fallback report; many share a message
	Message Cost = 4  // a request or an offer of the handoff protocol
	Call    Cost = 20 // an attempt to connect, or to fetch the rules
)

const (
	// The budget grows by this much each second, depending on whether the node has CPU time to spare.
	healthyRate = 40_000
	starvedRate = 200
	// The budget saves up what it gains in burstTime.
	burstTime = 100 * time.Millisecond
	// The rate halves for each backoffAfter in which nothing is answered, up to maxHalvings times.
	backoffAfter = time.Second
	maxHalvings  = 3
	// An answered repeat earns rewardFactor times its cost, which must be spent within rewardLasts. So a node that has fallen
	// behind starts with a few repeats and speeds up as they are answered, like TCP's slow start.
	rewardFactor = 2
	rewardLasts  = time.Second
)

// A Budget is a token bucket for the repeats of one node. Its zero value is full, and it is safe for concurrent use. Times
// are in nanoseconds, and must come from one clock.
//
// Repeats that checks depend on ask [Budget.Allows], and may overdraw the budget. Other repeats get only what is
// [Budget.Available].
type Budget struct {
	mu          sync.Mutex
	starved     bool
	balance     float64
	updatedAt   int64
	answeredAt  int64
	silent      bool  // there was a repeat since the latest answer
	silentSince int64 // when the first of those repeats was made
	used        bool
}

// SetStarved tells the budget whether the node is short of CPU.
func (b *Budget) SetStarved(now int64, starved bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.update(now)
	if starved && !b.starved {
		b.balance = min(max(b.balance, -burst(starvedRate)), burst(starvedRate))
	}
	b.starved = starved
}

// Available returns how much a repeat that can wait may spend now.
func (b *Budget) Available(now int64) Cost {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.update(now)
	return Cost(max(0, b.balance))
}

// Allows reports whether urgent repeats may be made now.
func (b *Budget) Allows(now int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.update(now)
	return b.balance > -burst(b.fullRate())
}

// Spend records urgent repeats that [Budget.Allows] has allowed.
func (b *Budget) Spend(now int64, cost Cost) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.update(now)
	b.spend(now, float64(cost))
}

// SpendAvailable records repeats that can wait. They never overdraw the budget, so they cannot hold up urgent repeats.
func (b *Budget) SpendAvailable(now int64, cost Cost) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.update(now)
	b.spend(now, min(float64(cost), max(0, b.balance)))
}

func (b *Budget) spend(now int64, cost float64) {
	if cost == 0 {
		return
	}
	b.balance -= cost
	if !b.silent {
		b.silent = true
		b.silentSince = now
	}
}

// Answered records an answer, which ends the backoff. The cost is that of the repeat that was answered, or 0 if the answer
// may belong to a first attempt.
func (b *Budget) Answered(now int64, cost Cost) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.update(now)
	b.silent = false
	if cost > 0 {
		b.balance += rewardFactor * float64(cost)
		b.answeredAt = now
	}
}

// update adds what the budget has gained since the previous call. The caller holds b.mu.
func (b *Budget) update(now int64) {
	full := burst(b.fullRate())
	if !b.used {
		b.used = true
		b.balance = full
		b.updatedAt = now
	}
	if now <= b.updatedAt { // goroutines read the clock before they get the lock
		return
	}
	elapsed := time.Duration(now - b.updatedAt)
	b.updatedAt = now
	if b.balance > full && time.Duration(now-b.answeredAt) < rewardLasts {
		return
	}
	b.balance = min(b.balance+elapsed.Seconds()*b.rate(now), full)
}

func (b *Budget) fullRate() float64 {
	if b.starved {
		return starvedRate
	}
	return healthyRate
}

func (b *Budget) rate(now int64) float64 {
	if !b.silent {
		return b.fullRate()
	}
	halvings := min(time.Duration(max(0, now-b.silentSince))/backoffAfter, maxHalvings)
	return b.fullRate() / float64(int(1)<<halvings)
}

func burst(rate float64) float64 { return rate * burstTime.Seconds() }
