// Package judge is a part of the test harness that turns a history into a verdict. It is arithmetic on totals: what
// each key was admitted, against what its algorithm admits by definition and what the run was promised to stay
// within.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package judge

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/keyspace"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// A Case is what is judged.
type Case struct {
	Keys     *keyspace.Space
	History  *history.History // nothing adds to it any more
	Bounds   scenario.Bounds
	Moved    time.Duration // by which a reset moved, at most; see scenario.Resets
	Homeless int64         // checks that were not made because no node was ready
	Withheld int64         // … because too many were under way
	Stalled  time.Duration // for which the harness itself was paused, at most
	Expected []Expected
	Regions  map[int]string // of the nodes, by their numbers

	Overloaded []Overloaded
	Audits     []Audit
	Rollouts   []Rollout
	Usage      map[string]int64 // at the end of a scenario with keeps_usage, by the name of the key
}

// byKey returns the records that include selects, in the order of the history.
func (c *Case) byKey(include func(*history.Record) bool) map[uint32][]*history.Record {
	all := map[uint32][]*history.Record{}
	for r := range c.History.Records() {
		if include(r) {
			all[r.Key] = append(all[r.Key], r)
		}
	}
	return all
}

// Line is one line of the verdict: a bound, or a figure without a bound.
type Line struct {
	Name     string   `json:"name"`
	Promised *float64 `json:"promised,omitempty"` // nil: a figure, not a bound
	Measured float64  `json:"measured"`
	Unit     string   `json:"unit,omitempty"` // "ms", or empty for a count
	Note     string   `json:"note,omitempty"`

	// Details has lines of text that show what broke the bound.
	Details string `json:"details,omitempty"`

	// Inconclusive means that the machine disturbed the measurement. The line then neither holds nor breaks.
	Inconclusive bool `json:"inconclusive,omitempty"`
}

// Broken says that the bound did not hold.
func (l *Line) Broken() bool { return !l.Inconclusive && l.Promised != nil && l.Measured > *l.Promised }

func bound[N int | int64](name string, promised, measured N, note string, args ...any) Line {
	p := float64(promised)
	return Line{Name: name, Promised: &p, Measured: float64(measured), Note: fmt.Sprintf(note, args...)}
}

func figure(name string, measured int64, note string) Line {
	return Line{Name: name, Measured: float64(measured), Note: note}
}

// shareBound is a bound on a share of whole; an unbounded share makes it a figure.
func shareBound(name string, most scenario.Share, whole, measured int64, note string) Line {
	if most.Unbounded {
		return figure(name, measured, note)
	}
	return bound(name, most.Of(whole), measured, "%s", note)
}

// span is a bound on a time; without one it is a figure.
func span(name string, promised, measured time.Duration, note string) Line {
	l := Line{Name: name, Measured: millis(measured), Unit: "ms", Note: note}
	if promised > 0 {
		p := millis(promised)
		l.Promised = &p
	}
	return l
}

func millis(d time.Duration) float64 { return float64(d.Microseconds()) / 1e3 }

// Broken says whether any bound did not hold.
func Broken(lines []Line) bool {
	return slices.ContainsFunc(lines, func(l Line) bool { return l.Broken() })
}

// Inconclusive reports whether no bound was broken, but some line could not be judged.
func Inconclusive(lines []Line) bool {
	return !Broken(lines) && slices.ContainsFunc(lines, func(l Line) bool { return l.Inconclusive })
}

// Judge gives the verdict, the bounds on admissions first.
func Judge(c *Case) []Line {
	events := c.History.Events()
	t := tallies(c, absences(events))
	lines := c.admissions(t, excusesOf(events))
	if c.Bounds.KeepsUsage {
		lines = append(lines, c.forgotten()...)
		lines = append(lines, c.kept()...)
	}
	if c.Bounds.NoNewLimit {
		lines = append(lines, c.newLimits()...)
	}
	lines = append(lines, c.slots(events)...)
	if c.Bounds.EveryWindow {
		lines = append(lines, c.everyWindow()...)
	}
	for i := range c.Expected {
		lines = append(lines, c.expected(&c.Expected[i], t)...)
	}
	for i := range c.Overloaded {
		lines = append(lines, c.Overloaded[i].lines()...)
	}
	for i := range c.Audits {
		lines = append(lines, c.audited(&c.Audits[i], events)...)
	}
	if c.Bounds.UnansweredInRollout != nil {
		lines = append(lines, c.rollouts(events)...)
	}
	lines = append(lines, c.answers(t)...)
	lines = append(lines, c.wrongDenials(events, t.away))
	lines = append(lines, c.ownerless(events, t.away)...)
	if c.Bounds.Unowned > 0 {
		lines = append(lines, c.unowned(t.away))
	}
	if c.Bounds.Thawed {
		lines = append(lines, c.thawed(t, events))
	}
	if c.Bounds.Counted {
		lines = append(lines, c.counted(t, events)...)
	}
	lines = append(lines, c.dark(events, t.away)...)
	lines = append(lines, c.lives(events)...)
	if c.Bounds.Resets > 0 {
		lines = append(lines, span("a used-up budget comes back at another time, by", c.Bounds.Resets, c.Moved, ""))
	}
	if c.Bounds.Growth.Percent > 0 {
		lines = append(lines, c.growth()...)
	}
	lines = append(lines, t.latencies(c.Bounds.Latency)...)
	return append(lines, span("the harness itself was paused, longest", 0, c.Stalled, "the machine was busy with something else"))
}

// answers judges how many checks had no owner's verdict. One that asked a node
// which was killed or stopped meanwhile is no fault of the cluster's.
func (c *Case) answers(t *tally) []Line {
	lines := []Line{figure("checks", t.checks, "")}
	if t.checks == 0 {
		lines[0] = bound("checks that were never made", 0, 1, "the run proves nothing")
	}
	note := fmt.Sprintf("by on_failure %d, errors %d", t.fallbacks, t.unanswered-t.fallbacks)
	lines = append(lines,
		shareBound("checks without an owner's verdict", c.Bounds.Unanswered, t.checks, t.unanswered, note),
		shareBound("checks that found no node ready", c.Bounds.Homeless, t.checks, c.Homeless, ""))
	if c.Withheld > 0 {
		lines = append(lines, figure("checks that were not made: too many were under way", c.Withheld, ""))
	}
	if len(t.stalls) > 0 {
		lines = append(lines, figure("checks that no owner decided during a stall", t.inStall, fmt.Sprintf("%d stalls", len(t.stalls))))
	}
	if t.excused > 0 {
		lines = append(lines, figure("checks that asked a node which was killed or stopped", t.excused, ""))
	}
	return lines
}
