package simkit

import (
	"math/rand/v2"
	"time"
)

// Link describes what happens to the messages on a network. Each message draws from its lists at random, so a value
// that is listed twice is twice as likely. For example, Copies of {0, 1, 1, 2} lose a quarter of the messages and
// duplicate another quarter.
type Link struct {
	Copies []int           // how many times a message arrives
	Delays []time.Duration // how long each copy takes
}

// Reliable returns a link on which every message arrives once, after the same delay.
func Reliable(delay time.Duration) Link {
	return Link{Copies: []int{1}, Delays: []time.Duration{delay}}
}

// Send schedules a call of arrive for each copy of a message that gets through.
func (l Link) Send(q *Queue, rng *rand.Rand, arrive func()) {
	for range Pick(rng, l.Copies...) {
		q.After(Pick(rng, l.Delays...), arrive)
	}
}

// Pick returns one of the choices at random. It draws no random number if there is only one choice.
func Pick[T any](rng *rand.Rand, choices ...T) T {
	if len(choices) == 1 {
		return choices[0]
	}
	return choices[rng.IntN(len(choices))]
}
