package judge

import (
	"fmt"
	"math"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// slotSums is what the keys of one concurrency limit came to.
type slotSums struct {
	ran, refused, fallbacks int64
	beyond, unexcused       int     // of the worst key
	at                      int64   // when it was the most that is not excused
	vacant                  worst   // of the whole run
	expected                []worst // … and of each of Case.Expected
}

// worst is the longest time for which a slot was taken by nobody, and when that was seen.
type worst struct{ took, at int64 }

func (w *worst) see(took, at int64) {
	if took > w.took {
		*w = worst{took, at}
	}
}

func (w worst) line(name string, promised time.Duration) Line {
	note := ""
	if w.took > 0 {
		note = "until " + moment(w.at)
	}
	return span(name+": a slot taken by nobody, longest", promised, time.Duration(w.took), note)
}

func moment(at int64) string { return fmt.Sprintf("second %.1f", time.Duration(at).Seconds()) }

// slots judges the concurrency limits, each by its worst key.
func (c *Case) slots(events []history.Event) (lines []Line) {
	splits := splitsOf(events, c.Bounds.Free)
	for _, class := range c.Keys.Classes() {
		if class.Algorithm != scenario.Concurrency {
			continue
		}
		s := &slotSums{expected: make([]worst, len(c.Expected))}
		inClass := func(r *history.Record) bool { return c.Keys.Class(r.Key) == class }
		for _, records := range c.byKey(inClass) {
			c.addSlots(s, records, int(class.Limit), splits)
		}
		lines = append(lines, c.slotLines(class, s, len(splits) > 0)...)
	}
	return lines
}

func (c *Case) addSlots(s *slotSums, records []*history.Record, limit int, splits []split) {
	u := newUnderWay(records, limit)
	for _, r := range records {
		switch {
		case refused(r):
			s.refused++
		case ran(r):
			s.ran++
		case r.Allowed && !r.ByOwner():
			s.fallbacks++
		}
		if beyond := u.beyond(r); beyond > 0 {
			s.beyond = max(s.beyond, beyond)
			if left := beyond - c.excusedSlots(splits, r, records, limit); left > s.unexcused {
				s.unexcused, s.at = left, r.Return
			}
		}
		vacant := u.vacant(r)
		s.vacant.see(vacant, r.Call)
		for i := range c.Expected {
			if e := &c.Expected[i]; e.From <= r.Call && r.Call < e.to() {
				s.expected[i].see(vacant, r.Call)
			}
		}
	}
}

func (c *Case) slotLines(class *scenario.Class, s *slotSums, split bool) (lines []Line) {
	if s.ran == 0 || s.refused == 0 {
		lines = append(lines, bound(class.Name+": limits that were never reached", 0, 1, "the run proves nothing"))
	}
	name := class.Name + ": requests under way beyond the limit, a key"
	note := fmt.Sprintf("limit %d; %d ran, %d were refused", class.Limit, s.ran, s.refused)
	if split {
		lines = append(lines, figure(name, int64(s.beyond), note))
		name, note = class.Name+": … under way beyond what a cut or a pause excuses", "what ran since before a cut, what a paused node held"
	}
	if s.unexcused > 0 {
		note += "; at " + moment(s.at)
	}
	lines = append(lines, bound(name, 0, s.unexcused, "%s", note))
	if name = fmt.Sprintf("%s: admissions by on_failure: %s", class.Name, class.OnFailure); class.OnFailure == "deny" {
		lines = append(lines, bound(name, 0, s.fallbacks, ""))
	} else {
		lines = append(lines, figure(name, s.fallbacks, ""))
	}
	lines = append(lines, s.vacant.line(class.Name, c.Bounds.Free))
	for i := range c.Expected {
		if e := &c.Expected[i]; e.Free > 0 {
			lines = append(lines, s.expected[i].line(e.name("%s", class.Name), e.Free))
		}
	}
	return lines
}

// split is a time in which owners cannot know of all requests under way: a cut, or the pause of a node.
type split struct {
	stretch
	node int // that stood still; history.NoNode for a cut
}

// splitsOf lists them, each with the time after its end that owners have to hear of all requests again.
func splitsOf(events []history.Event, grace time.Duration) (all []split) {
	for _, e := range events {
		switch e.Kind {
		case history.Cut, history.Paused:
			all = append(all, split{stretch{e.At, math.MaxInt64}, e.Node})
		case history.Healed, history.Resumed:
			for i := range all {
				if s := &all[i]; s.node == e.Node && s.to == math.MaxInt64 {
					s.to = e.At + int64(grace)
				}
			}
		}
	}
	return all
}

// excusedSlots is by how many r may have been admitted beyond the limit. Outside a split that is 0: what is too
// much from before has to end first.
func (c *Case) excusedSlots(splits []split, r *history.Record, records []*history.Record, limit int) (excused int) {
	for _, s := range splits {
		switch {
		case r.Return < s.from || r.Call > s.to:
		case s.node == history.NoNode:
			excused += min(limit, int(c.Bounds.Extra.Of(int64(limit)))+runningSince(s.from+cutTime, r, records))
		default:
			for _, held := range records {
				if ran(held) && int(held.Node) == s.node && held.Call <= s.from && held.End > s.from {
					excused++
				}
			}
		}
	}
	return excused
}

// cutTime is how long the harness may take to cut all links.
const cutTime = int64(500 * time.Millisecond)

// runningSince counts the requests that began before a cut and still ran when r began. An owner frees their
// slots if it no longer hears from their nodes.
func runningSince(cut int64, r *history.Record, records []*history.Record) (n int) {
	for _, held := range records {
		if ran(held) && held.Call <= cut && held.End > r.Return {
			n++
		}
	}
	return n
}
