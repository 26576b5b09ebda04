package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"
)

// travel is how much later than another call a call may start after ringlimit has allowed it, or after a pause has begun.
const travel = 100 * time.Millisecond

// A result is what happened in a trial, as a provider on the same machine would have seen it.
type result struct {
	length   time.Duration
	slots    int64
	requests int
	calls    []span // those that have started, in that order
	waiting  []span // the other calls
	pauses   []span // from the confirmation to the earliest possible end
}

// A span has times since the trial's start. What has not happened by the trial's end has the time of that end.
type span struct {
	process               int
	isVictim              bool
	cost                  int64
	asked, started, ended time.Duration
}

// add takes the jobs of a process that is gone.
func (r *result) add(index int, p *process, start time.Time) {
	since := func(at time.Time) time.Duration {
		if at.IsZero() {
			return r.length
		}
		return min(at.Sub(start), r.length)
	}
	r.requests += p.requests
	for _, j := range p.jobs {
		s := span{index, p.isVictim, j.Cost, since(j.asked), since(j.started), since(j.ended)}
		switch {
		case j.IsPause:
			r.pauses = append(r.pauses, span{started: s.ended, ended: s.started + time.Duration(j.Millis)*time.Millisecond})
		case s.started < r.length:
			r.calls = append(r.calls, s)
		default:
			r.waiting = append(r.waiting, s)
		}
	}
	slices.SortFunc(r.calls, func(a, b span) int { return cmp.Compare(a.started, b.started) })
}

// longestWaitBesideBatches includes a call that is still waiting at the end.
func (r *result) longestWaitBesideBatches() string {
	served, unserved := longestWait(r.calls), longestWait(r.waiting)
	if unserved > served {
		return "over " + seconds(unserved)
	}
	return seconds(served)
}

func longestWait(calls []span) (longest time.Duration) {
	for _, c := range calls {
		if c.process >= batches {
			longest = max(longest, c.started-c.asked)
		}
	}
	return longest
}

func (r *result) slowestShare() string {
	var counts [batches]float64
	var all float64
	for _, c := range r.calls {
		if c.process < batches {
			counts[c.process]++
			all++
		}
	}
	return percent(slices.Min(counts[:]) / all)
}

func (r *result) slotsUsed() string {
	var busy time.Duration
	for _, c := range r.calls {
		busy += c.ended - c.started
	}
	return percent(busy.Seconds() / r.length.Seconds() / float64(r.slots))
}

func (r *result) mostAtOnce() string {
	most := 0
	for i, c := range r.calls {
		running := 1
		for _, earlier := range r.calls[:i] {
			if earlier.ended > c.started {
				running++
			}
		}
		most = max(most, running)
	}
	return strconv.Itoa(most)
}

func (r *result) requestsPerCall() string {
	return fmt.Sprintf("%.2f", float64(r.requests)/float64(len(r.calls)))
}

// tokensUsed is the mean usage of all windows that lie within the trial. The total of a few whole windows would hide how
// late each window's calls come.
func (r *result) tokensUsed() string {
	var tokenSeconds float64
	for _, c := range r.calls {
		counted := min(c.started+window, r.length) - max(c.started, window)
		tokenSeconds += float64(c.cost) * counted.Seconds()
	}
	return percent(tokenSeconds / (r.length - window).Seconds() / tokensPerWindow)
}

func (r *result) mostTokensInWindow() string { return r.mostTokensIn(window) }

func (r *result) mostTokensInShortWindow() string { return r.mostTokensIn(window - travel) }

// mostTokensIn looks at every interval of the given length, wherever it starts.
func (r *result) mostTokensIn(interval time.Duration) string {
	var most, tokens int64
	first := 0
	for _, c := range r.calls {
		tokens += c.cost
		for r.calls[first].started <= c.started-interval {
			tokens -= r.calls[first].cost
			first++
		}
		most = max(most, tokens)
	}
	return humanize.Comma(most)
}

// deepestBucket is the size of the smallest bucket that allows all calls, if each may come a little early.
func (r *result) deepestBucket() string {
	refill := func(d time.Duration) float64 { return tokensPerWindow * d.Seconds() / window.Seconds() }
	var deepest, missing float64
	var previous time.Duration
	for _, c := range r.calls {
		missing = max(missing-refill(c.started-previous), 0) + float64(c.cost)
		deepest = max(deepest, missing-refill(travel))
		previous = c.started
	}
	return humanize.Comma(int64(deepest))
}

func (r *result) callsInPauses() string {
	count := 0
	for _, pause := range r.pauses {
		for _, c := range r.calls {
			if c.started >= pause.started+travel && c.started < pause.ended {
				count++
			}
		}
	}
	return strconv.Itoa(count)
}

// longestStall is the longest time in which only a victim, or nobody, has started a call.
func (r *result) longestStall() string {
	var longest, previous time.Duration
	for _, c := range r.calls {
		if !c.isVictim {
			longest = max(longest, c.started-previous)
			previous = c.started
		}
	}
	if r.length-previous > longest {
		return "over " + seconds(r.length-previous)
	}
	return seconds(longest)
}

func percent(share float64) string { return fmt.Sprintf("%.1f%%", 100*share) }

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
