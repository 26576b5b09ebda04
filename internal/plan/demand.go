package plan

import (
	"maps"
	"math/bits"
	"slices"
	"time"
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

// smallLog is the largest limit for which sliding_window_log is proposed: it keeps 16 bytes for each request.
const smallLog = 200

// needs finds the least that each client needs of three algorithms, to be refused nothing. All times are in microseconds.
type needs struct {
	window, rate int64 // a bucket gets rate units back in a window

	burst, log, counter distribution

	client need
}

// need is needs for one client.
type need struct {
	burst, log, counter int64

	last, level       int64 // what its bucket lacks, in units times window
	recent            []charge
	inRecent          int64
	start             int64 // of the window with current
	previous, current int64
}

type charge struct{ at, cost int64 }

func newNeeds(window time.Duration, rate int64) *needs {
	return &needs{window: window.Microseconds(), rate: rate, burst: distribution{}, log: distribution{}, counter: distribution{}}
}

func (n *needs) charge(at, cost int64) {
	c := &n.client
	at, cost = at/int64(time.Microsecond), min(cost, mostUnits)

	c.level = max(0, c.level-min(at-c.last, c.level/n.rate+1)*n.rate)
	c.last, c.level = at, min(c.level+cost*n.window, mostUnits*n.window)
	c.burst = max(c.burst, (c.level+n.window-1)/n.window)

	if start := at - at%n.window; start == c.start+n.window {
		c.start, c.previous, c.current = start, c.current, 0
	} else if start != c.start {
		c.start, c.previous, c.current = start, 0, 0
	}
	c.current = min(c.current+cost, mostUnits)
	c.counter = max(c.counter, c.current+(c.previous*(c.start+n.window-at)+n.window-1)/n.window)

	if c.log > smallLog { // how much more does not matter
		return
	}
	for len(c.recent) > 0 && at-c.recent[0].at >= n.window {
		c.inRecent, c.recent = c.inRecent-c.recent[0].cost, c.recent[1:]
	}
	c.recent, c.inRecent = append(c.recent, charge{at, cost}), c.inRecent+cost
	c.log = max(c.log, c.inRecent)
}

func (n *needs) end() {
	n.burst.add(n.client.burst)
	n.log.add(n.client.log)
	n.counter.add(n.client.counter)
	n.client = need{recent: n.client.recent[:0]}
}
