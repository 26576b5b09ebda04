// Package simkit has the parts of small simulations that run in one goroutine and in virtual time, so that a seed
// replays a run. Only tests import it.
//
// A [Queue] is the clock and the events that are still to happen. A [Link] loses, duplicates and delays messages.
// [Replay] compares what a run has admitted with one perfect counter. Whole clusters are simulated in chaos/sim.
package simkit

import (
	"slices"
	"sort"
	"time"
)

// Queue is a virtual clock with scheduled events. The zero value is an empty queue at time 0.
type Queue struct {
	// Now is the current time in Unix nanoseconds.
	Now int64

	events []event // by time, and then in the order in which they were scheduled
}

type event struct {
	at int64
	do func()
}

// After schedules do to run when d has passed. Events of the same time run in the order in which they were scheduled.
func (q *Queue) After(d time.Duration, do func()) {
	at := q.Now + int64(d)
	i := sort.Search(len(q.events), func(i int) bool { return q.events[i].at > at })
	q.events = slices.Insert(q.events, i, event{at, do})
}

// Advance moves the clock by one step, and then runs the events that are due. They all see the time at the end of
// the step, so an event is late by less than one step.
func (q *Queue) Advance(step time.Duration) {
	q.Now += int64(step)
	for len(q.events) > 0 && q.events[0].at <= q.Now {
		next := q.events[0]
		q.events = q.events[1:]
		next.do()
	}
}

// Drain advances the clock in steps until no event is left.
func (q *Queue) Drain(step time.Duration) {
	for len(q.events) > 0 {
		q.Advance(step)
	}
}
