package plan

import (
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// distribution counts clients by how much they need. Large needs are rounded up, by a thousandth at most, so that it
// stays small.
type distribution map[int64]int64

func (d distribution) add(need int64) {
	if coarse := bits.Len64(uint64(need)) - 11; coarse > 0 {
		need = (need + 1<<coarse - 1) >> coarse << coarse
	}
	d[need]++
}

// sparing returns the smallest amount that no more than so many clients need more than.
func (d distribution) sparing(but int64) int64 {
	for _, need := range slices.Backward(slices.Sorted(maps.Keys(d))) {
		if but -= d[need]; but < 0 {
			return need
		}
	}
	return 1
}

// above returns how many clients need more than an amount.
func (d distribution) above(amount int64) (clients int64) {
	for need, n := range d {
		if need > amount {
			clients += n
		}
	}
	return clients
}

// mostUnits bounds what is asked of one counter, so that it can be multiplied by an hour in microseconds.
const mostUnits = 1 << 30

func windows() [3]time.Duration { return [...]time.Duration{time.Second, time.Minute, time.Hour} }

// peaks finds the most that each client has asked for in a window of the clock, for each of the windows.
type peaks struct {
	clients, requests int64
	of                [3]distribution

	window, count, peak [3]int64
}

func newPeaks() *peaks { return &peaks{of: [3]distribution{{}, {}, {}}} }

func (p *peaks) charge(at, cost int64) {
	p.requests++
	for i, length := range windows() {
		if window := at / int64(length); window != p.window[i] {
			p.window[i], p.count[i] = window, 0
		}
		p.count[i] = min(p.count[i]+cost, mostUnits)
		p.peak[i] = max(p.peak[i], p.count[i])
	}
}

func (p *peaks) end() {
	p.clients++
	for i := range p.of {
		p.of[i].add(p.peak[i])
	}
	p.count, p.peak = [3]int64{}, [3]int64{}
}

// needs finds the least that each client needs of a bucket and of a sliding window, to be denied nothing.
type needs struct {
	window, rate int64 // a bucket gets rate units back in a window of so many microseconds
	// counting is a sliding window whose limit is never reached. How that algorithm merges requests does not depend on the
	// limit, so the highest count is the smallest limit that denies nothing. It may exceed the client's true peak.
	counting *algorithm.Rule

	burst, sliding distribution

	client need
}

// need is needs for one client.
type need struct {
	burst, sliding int64

	last, level int64 // what its bucket lacks, in units times window
	counted     algorithm.State
}

func newNeeds(window time.Duration, rate int64) (*needs, error) {
	counting, err := algorithm.NewRule(limit.Spec{Algorithm: limit.SlidingWindow, Limit: limit.MaxLimit, Window: window})
	if err != nil {
		return nil, err
	}
	return &needs{window: window.Microseconds(), rate: rate, counting: counting, burst: distribution{}, sliding: distribution{}}, nil
}

func (n *needs) charge(at, cost int64) {
	c := &n.client
	cost = min(cost, mostUnits)

	var v limit.Verdict
	n.counting.Apply(&algorithm.Charge{Cost: cost}, &c.counted, &v, at)
	c.sliding = max(c.sliding, v.Limit-v.Remaining)

	at /= int64(time.Microsecond)
	c.level = max(0, c.level-min(at-c.last, c.level/n.rate+1)*n.rate)
	c.last, c.level = at, min(c.level+cost*n.window, mostUnits*n.window)
	c.burst = max(c.burst, (c.level+n.window-1)/n.window)
}

func (n *needs) end() {
	n.burst.add(n.client.burst)
	n.sliding.add(n.client.sliding)
	n.client = need{}
}
