package main

import (
	"context"
	"math/rand/v2"
	"syscall"
	"time"
)

// The provider's limits, apart from its slots.
const (
	window            = time.Minute
	tokensPerWindow   = 90_000
	requestsPerWindow = 500
)

const (
	// longRun has room for a first window that fills the limit, and for a large call with the window that follows it.
	longRun         = 210 * time.Second
	handoffInterval = 20 * time.Second
	batches         = 3 // they are a scenario's first processes
)

// A scenario is a set of processes that share a group of limits.
type scenario struct {
	name, title string
	slots       int64 // 0 for a token bucket alone
	roles       []role
	figures     []figure

	length         time.Duration // 0 for the whole run
	countsRequests bool
	hasHandoffs    bool
	needsRinglimit bool // Bottleneck has nothing like it
}

// A role gives a process its orders until ctx ends.
type role func(ctx context.Context, p *process)

// A figure is one line of the table.
type figure struct {
	title, target string
	of            func(*result) string
}

func scenarios() []scenario {
	small := calls{200, 800, 2 * time.Second, 0}
	urgent := calls{200, 800, 2 * time.Second, 1}
	medium := calls{500, 1500, 8 * time.Second, 0}
	large := calls{tokensPerWindow / 2, tokensPerWindow / 2, 8 * time.Second, 0}
	quick := calls{50, 100, 200 * time.Millisecond, 0}

	smallBatch, mediumBatch, quickBatch := small.backlog(100), medium.backlog(100), quick.backlog(20)
	mostTokens := []figure{
		{"most tokens in 59.9 s", "≤ 90,000", (*result).mostTokensInShortWindow},
		{"most tokens in 60 s", "", (*result).mostTokensInWindow},
	}
	largeWait := figure{"longest wait", "≤ 60 s", (*result).longestWaitBesideBatches}
	stall := []figure{{"longest stall of the others", "≤ 5 s", (*result).longestStall}}

	return []scenario{{
		name: "user", title: "A user beside three batches", slots: 4, countsRequests: true,
		roles: []role{smallBatch, smallBatch, smallBatch, small.about(10 * time.Second)},
		figures: []figure{
			{"longest wait", "≤ 4 s", (*result).longestWaitBesideBatches},
			{"share of the slowest batch", "≥ 30%", (*result).slowestShare},
			{"slots used", "≥ 97%", (*result).slotsUsed},
			{"most calls at once", "≤ 4", (*result).mostAtOnce},
			{"requests per call", "≤ 3", (*result).requestsPerCall},
		},
	}, {
		name: "priority", title: "The same with priority", slots: 4,
		roles:   []role{smallBatch, smallBatch, smallBatch, urgent.about(10 * time.Second)},
		figures: []figure{{"longest wait", "≤ 3 s", (*result).longestWaitBesideBatches}},
	}, {
		name: "alone", title: "No contention", slots: 4, countsRequests: true, length: time.Minute,
		roles:   []role{small.backlog(1)},
		figures: []figure{{"requests per call", "1", (*result).requestsPerCall}},
	}, {
		name: "tokens", title: "Scarce tokens", slots: 16,
		roles:   []role{mediumBatch, mediumBatch, mediumBatch},
		figures: append([]figure{{"tokens used", "≥ 97%", (*result).tokensUsed}}, mostTokens...),
	}, {
		name: "large", title: "A call of half the limit", slots: 16,
		roles:   []role{mediumBatch, mediumBatch, mediumBatch, large.scheduled(window+rand.N(window/2), 3*window)},
		figures: append([]figure{largeWait, {"tokens used", "≥ 90%", (*result).tokensUsed}}, mostTokens...),
	}, {
		name: "handoffs", title: "The same in a bucket, with handoffs", hasHandoffs: true, needsRinglimit: true,
		roles:   []role{mediumBatch, mediumBatch, mediumBatch, large.scheduled(10*time.Second, 65*time.Second)},
		figures: []figure{largeWait, {"most tokens missing from the bucket", "≤ 90,000", (*result).deepestBucket}},
	}, {
		name: "pause", title: "Pauses", slots: 4, length: time.Minute, needsRinglimit: true,
		roles:   []role{quickBatch, quickBatch, quickBatch, pauses(2*time.Second, 5*time.Second)},
		figures: []figure{{"calls that start in a pause", "0", (*result).callsInPauses}},
	}, {
		name: "freeze", title: "A waiting process freezes", slots: 4, length: 40 * time.Second,
		roles:   []role{quickBatch, quickBatch, quickBatch.until(20*time.Second, syscall.SIGSTOP)},
		figures: stall,
	}, {
		name: "kill", title: "A waiting process is killed", slots: 4, length: 40 * time.Second,
		roles:   []role{quickBatch, quickBatch, quickBatch.until(20*time.Second, syscall.SIGKILL)},
		figures: stall,
	}}
}
