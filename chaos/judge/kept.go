package judge

import (
	"fmt"
	"maps"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

const (
	// reportLag is how long after a request its report or refund may take to reach the owner and the replica.
	reportLag = asyncLag
	// stopsDeciding is how long after a cut an owner may still count checks, on a machine that also runs the load.
	stopsDeciding = fenceAfter + int64(100*time.Millisecond)
)

// A balance has what the requests of one key allow its usage to be.
type balance struct {
	allowed int64 // the cost of the allowed requests
	mayLack int64 // of those, what on_failure allowed at a failure
	mayAdd  int64 // the cost of the requests that may have been counted once too often
}

// UsageKept reports whether the final usage is within the bounds of keeps_usage.
func (c *Case) UsageKept() bool { return !Broken(c.kept()) }

// kept compares each key's final usage with the cost of its allowed requests. Unlike the answers that forgotten judges,
// the final usage cannot pass a loss off as a refund.
func (c *Case) kept() []Line {
	if c.Usage == nil { // a step was stuck
		return nil
	}
	lacking := map[*scenario.Class]*worstKey{}
	beyond := map[*scenario.Class]*worstKey{}
	for _, class := range c.Keys.Classes() {
		lacking[class] = &worstKey{}
		beyond[class] = &worstKey{}
	}
	for key, b := range c.balances() {
		class, name := c.Keys.Class(key), c.Keys.Name(key)
		usage := c.Usage[name]
		lacking[class].add(name, b, usage, b.allowed-usage, b.mayLack)
		beyond[class].add(name, b, usage, usage-b.allowed, b.mayAdd)
	}
	var lines []Line
	for _, class := range c.Keys.Classes() {
		if class.Holds() {
			continue
		}
		lines = append(lines,
			lacking[class].line(class.Name+": allowed requests that the final usage lacks, a key", c.promised(class)),
			beyond[class].line(class.Name+": final usage beyond the allowed requests, a key", 0))
	}
	return lines
}

// balances returns a balance for each key whose counter still exists under its name. A reset or forget_keys gives the
// name to a later key.
func (c *Case) balances() map[uint32]balance {
	failures := failuresOf(c.History.Events())
	all := map[uint32]balance{}
	for r := range c.History.Records() {
		b := all[r.Key]
		b.add(r, failures)
		all[r.Key] = b
	}
	maps.DeleteFunc(all, func(key uint32, _ balance) bool { return c.Keys.IsForgotten(key) })
	return all
}

func (b *balance) add(r *history.Record, failures stretches) {
	cost := int64(r.Cost)
	if r.Allowed {
		b.allowed += cost
	}
	switch {
	case r.ByOwner(), r.Fault == history.Refused:
	case r.Fault != history.Answered: // the client cannot know whether the request was allowed
		b.mayAdd += cost
	case failures.during(r) && r.Allowed: // it may be reported although it was counted, or never
		b.mayAdd += cost
		b.mayLack += cost
	case failures.during(r): // its refund may be lost
		b.mayAdd += cost
	}
}

// failuresOf returns the times in which a decision by on_failure may end up miscounted. A pause is a failure only if
// it is long enough for a takeover, or if the node is killed before it resumes.
func failuresOf(events []history.Event) (all stretches) {
	for i, e := range events {
		switch {
		case e.Kind == history.Killed, e.Kind == history.Paused && !resumesSoon(e, events[i:]):
			all = append(all, stretch{e.At - reportLag, e.At + signalTime})
		case e.Kind == history.Cut:
			all = append(all, stretch{e.At - reportLag, e.At + e.Took + stopsDeciding})
		}
	}
	return all
}

// resumesSoon reports whether a paused node resumes before the others can take over.
func resumesSoon(pause history.Event, later []history.Event) bool {
	for _, e := range later {
		if e.Kind == history.Resumed && e.Node == pause.Node {
			return e.At-pause.At < 2*fenceAfter
		}
	}
	return false
}

// A worstKey sums up the differences of one class in one direction.
type worstKey struct {
	keys, excused int64 // the keys with a difference, and how much of all differences the failures excuse
	unexcused     int64 // of the worst key
	details       string
}

func (w *worstKey) add(name string, b balance, usage, difference, excusable int64) {
	if difference <= 0 {
		return
	}
	w.keys++
	w.excused += min(difference, excusable)
	if difference-excusable > w.unexcused {
		w.unexcused = difference - excusable
		w.details = fmt.Sprintf("%s has a usage of %d after %d allowed requests; the failures excuse %d\n", name, usage, b.allowed, excusable)
	}
}

func (w *worstKey) line(name string, promised int64) Line {
	line := bound(name, promised, w.unexcused, "%d keys differ; %d excused in all", w.keys, w.excused)
	if line.Broken() {
		line.Details = w.details
	}
	return line
}
