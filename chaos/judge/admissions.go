package judge

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// sums is what the keys of one class came to.
type sums struct {
	keys, over      int64 // keys that were asked for; those above A
	extra, total    int64 // above A, by owners: of the worst key, of all keys
	beyond          int64 // above A and what is excused, of the worst key; see excused
	fallback        int64 // admitted by on_failure, of the worst key
	windows, admits int64 // the windows in the longest life of a key, and its A
	below, short    int64 // refused below the limit: keys, and by how much the worst
	all             totals
}

// admissions judges each class by its worst key.
func (c *Case) admissions(t *tally, e excuses) []Line {
	all := map[*scenario.Class]*sums{}
	for key := range t.accounts {
		class := c.Keys.Class(key)
		if class.Algorithm == scenario.Concurrency { // it charges nothing; see slots
			continue
		}
		if all[class] == nil {
			all[class] = &sums{}
		}
		c.addUp(all[class], class, t.accounts[key], e)
	}
	var lines []Line
	for _, class := range c.Keys.Classes() {
		if s := all[class]; s != nil {
			lines = append(lines, c.classLines(class, s)...)
		}
	}
	return lines
}

func (c *Case) addUp(s *sums, class *scenario.Class, a *account, e excuses) {
	from, to := c.wall(a.first), c.wall(a.last)
	s.keys++
	c.addToTotals(&s.all, class, a, e)
	if extra := a.owner - Admits(class, from, to); extra > 0 {
		s.over++
		s.total += extra
		s.extra = max(s.extra, extra)
		s.beyond = max(s.beyond, extra-c.excused(class, a, e))
	}
	s.fallback = max(s.fallback, a.fallback)
	s.windows = max(s.windows, int64(to.Sub(from)/class.Window)+1)
	s.admits = max(s.admits, Admits(class, from, to))
	if short := c.short(class, a); short > 0 {
		s.below++
		s.short = max(s.short, short)
	}
}

// excused is what a key may have been admitted beyond A for what happened in its life.
func (c *Case) excused(class *scenario.Class, a *account, e excuses) int64 {
	excused := int64(0)
	if c.forgets(class) {
		excused = a.recent
	}
	if c.Bounds.Extra.ByEvents {
		excused += e.of(class, a.first, a.last)
	}
	return excused
}

// forgets says whether the end of a node may cost the class's last charges.
func (c *Case) forgets(class *scenario.Class) bool {
	return class.Durability != scenario.OnDisk && (c.Bounds.Recent > 0 || c.Bounds.Stopping)
}

func (c *Case) wall(at int64) time.Time { return c.History.Began().Add(time.Duration(at)) }

// short is by how much a key was refused below its limit. What has no owner's
// verdict may have been charged, and twice if it was reported while in flight. A bucket's deficit is rounded up to a whole
// token, and a counter that another window weighs upon is not judged.
func (c *Case) short(class *scenario.Class, a *account) int64 {
	if !a.refused {
		return 0
	}
	tolerated := int64(0)
	switch class.Algorithm {
	case "token_bucket", "leaky_bucket":
		tolerated = 1
	case "sliding_window", "sliding_window_counter":
		if windows(class, c.wall(a.first), c.wall(a.last)) > 1 {
			return 0
		}
	}
	return Capacity(class) - a.owner - a.unknown - a.reportedInFlight - tolerated
}

// endings says which charges are excused.
func (c *Case) endings() string {
	switch {
	case c.Bounds.Recent == 0:
		return "from SIGTERM to exit"
	case !c.Bounds.Stopping:
		return fmt.Sprintf("in the %v before a SIGKILL", c.Bounds.Recent)
	}
	return fmt.Sprintf("in the %v before a signal, and from SIGTERM to exit", c.Bounds.Recent)
}

// promised is how much a key of the class may be admitted beyond A.
func (c *Case) promised(class *scenario.Class) int64 {
	return c.Bounds.Extra.Of(class.Limit) + int64(c.Bounds.Slack)*class.Slack() + c.unflushed(class)
}

func (c *Case) classLines(class *scenario.Class, s *sums) []Line {
	var lines []Line
	promised := c.promised(class)
	name := fmt.Sprintf("%s: extra admissions by owners, a key", class.Name)
	note := fmt.Sprintf("%d keys, %d above the limit of %d, by %d in all", s.keys, s.over, class.Limit, s.total)
	switch {
	case c.Bounds.Extra.Unbounded:
		lines = append(lines, figure(name, s.extra, note))
	case c.Bounds.Extra.ByEvents:
		lines = append(lines, figure(name, s.extra, note),
			bound(fmt.Sprintf("%s: … beyond what happened in its life", class.Name), 0, s.beyond, "U for each kill, pause and cut"))
	case c.forgets(class):
		lines = append(lines, figure(name, s.extra, note),
			bound(fmt.Sprintf("%s: … beyond what it was charged at the end of a node", class.Name), promised, s.beyond, "%s", c.endings()))
	default:
		lines = append(lines, bound(name, promised, s.extra, "%s", note))
	}
	lines = append(lines, c.totalLines(class, s)...)
	name = fmt.Sprintf("%s: admissions by on_failure: %s, a key", class.Name, class.OnFailure)
	switch class.OnFailure {
	case "deny":
		lines = append(lines, bound(name, 0, s.fallback, ""))
	case "local":
		lines = append(lines, bound(name, c.localTotal(class, s), s.fallback, ""))
	default:
		lines = append(lines, figure(name, s.fallback, ""))
	}
	name = fmt.Sprintf("%s: refused below the limit, a key", class.Name)
	if c.Bounds.Missing.Unbounded {
		return append(lines, figure(name, s.short, ""))
	}
	return append(lines, bound(name, c.Bounds.Missing.Of(class.Limit), s.short, "%d keys", s.below))
}
