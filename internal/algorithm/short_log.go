package algorithm

import (
	"math"
	"slices"
)

// A log is shortened by merging neighboring stamps under the later time. No cost is lost and none expires early, so a
// short log allows nothing that the whole log would deny. Only its oldest stamp can count costs that should have expired.
// The error is therefore less than the largest merged stamp, which is why the neighbors with the smallest sum are merged.
// Among 21 stamps, that sum is at most a tenth of the total.

// MaxExact is how many stamps a [limit.SlidingWindow] keeps. Its count is exact while no window has more requests than that.
const MaxExact = 20

// Coarsen returns the state of a counter in a log with room for only so many stamps, which must be at least 2. If s has
// more stamps, Coarsen merges the neighbors with the smallest costs. The counter then allows nothing that s would deny,
// and counts at most 2/stamps of its usage for too long.
//
// A state of an algorithm that keeps no log is returned as it is. Coarsen does not change s.
func (r *Rule) Coarsen(s State, stamps int) State {
	l, isLog := r.compiled().strategy.(*slidingLog)
	if !isLog || s.C == 0 {
		return s
	}
	return l.coarsen(s, max(2, stamps))
}

func (l *slidingLog) coarsen(s State, most int) State {
	live, _ := l.liveAt(&s, l.freshAt(s)-l.window) // as of the newest stamp
	log := shorten(live.copyTo(make([]Stamp, live.stamps), s.Log), most, sumOfCosts)
	ring := make([]Stamp, most)
	copy(ring, log)
	return State{A: live.used, C: int64(len(log)), Log: ring}
}

// keepShort merges two stamps of a SlidingWindow that has just got one stamp too many. It is shorten without allocations.
func (l *slidingLog) keepShort(s *State) {
	if !l.short || s.C <= MaxExact {
		return
	}
	if s.B+s.C > int64(len(s.Log)) {
		unwrap(s)
	}
	log := s.Log[s.B : s.B+s.C]
	later, smallest := 0, int64(math.MaxInt64)
	for i := 1; i < len(log); i++ {
		if sum := log[i-1].Cost + log[i].Cost; sum < smallest {
			later, smallest = i, sum
		}
	}
	log[later].Cost = smallest
	copy(log[later-1:], log[later:])
	s.C--
}

// unwrap rotates a ring buffer so that its oldest stamp comes first.
func unwrap(s *State) {
	slices.Reverse(s.Log[:s.B])
	slices.Reverse(s.Log[s.B:])
	slices.Reverse(s.Log)
	s.B = 0
}

// shorten merges the neighbors with the lowest price, in place, until the log has at most so many stamps.
func shorten(log []Stamp, most int, price func(earlier, later Stamp) float64) []Stamp {
	for len(log) > most {
		excess := len(log) - most
		prices := make([]float64, len(log)-1)
		for i := range prices {
			prices[i] = price(log[i], log[i+1])
		}
		slices.Sort(prices)
		highest := prices[excess-1]

		// Each merge spoils at most one other cheap pair, so a pass removes at least half of the excess.
		merged := log[:0]
		for i := 0; i < len(log); i++ {
			stamp := log[i]
			if excess > 0 && i+1 < len(log) && price(stamp, log[i+1]) <= highest {
				i++
				stamp = Stamp{At: log[i].At, Cost: stamp.Cost + log[i].Cost}
				excess--
			}
			merged = append(merged, stamp)
		}
		log = merged
	}
	return log
}

func sumOfCosts(earlier, later Stamp) float64 { return float64(earlier.Cost + later.Cost) }

// addedDelay is the price for a log that combines two copies of a counter. The copies have traveled for different times, so
// a stamp can appear as two parts that are a moment apart. Those parts belong together, whatever their costs are.
func addedDelay(earlier, later Stamp) float64 {
	return float64(earlier.Cost) * float64(later.At-earlier.At)
}
