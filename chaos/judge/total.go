package judge

import (
	"fmt"

	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// totals is what the keys of one class were allowed by owners and by on_failure together.
type totals struct {
	extra, sum int64 // beyond A: of the worst key, of all keys
	unexcused  int64 // beyond A and beyond what the events in its life excuse, of the worst key
	usedUp     int64 // allowed after an owner had refused the key for good, of all keys
	denied     int64 // checks that were denied, of all keys
}

func (c *Case) addToTotals(t *totals, class *scenario.Class, a *account, e excuses) {
	admits := Admits(class, c.wall(a.first), c.wall(a.last))
	extra := max(0, a.owner+a.fallback-admits)
	t.extra = max(t.extra, extra)
	t.sum += extra
	t.unexcused = max(t.unexcused, extra-c.excused(class, a, e))
	t.denied += a.denied
	if admits == Capacity(class) { // nothing has come back in the key's life
		t.usedUp += a.afterRefusal
	}
}

// countAfterRefusals adds up what each key was allowed at nodes that had seen an owner refuse it.
func (t *tally) countAfterRefusals(c *Case) {
	type keyAtNode struct {
		key  uint32
		node uint16
	}
	firstRefusal := map[keyAtNode]int64{}
	for r := range c.History.Records() {
		where := keyAtNode{r.Key, r.Node}
		at, seen := firstRefusal[where]
		if r.ByOwner() && !r.Allowed && (!seen || r.Return < at) {
			firstRefusal[where] = r.Return
		}
	}
	for r := range c.History.Records() {
		at, seen := firstRefusal[keyAtNode{r.Key, r.Node}]
		if r.Allowed && seen && r.Call > at {
			t.accounts[r.Key].afterRefusal += int64(r.Cost)
		}
	}
}

// totalLines judges what clients saw, whichever source answered. The bound is the sum of the
// bounds for owners and for on_failure.
func (c *Case) totalLines(class *scenario.Class, s *sums) []Line {
	t := &s.all
	promised := c.promised(class)
	if class.OnFailure == "local" {
		promised += c.localExtra(class, s.windows)
	}
	name := fmt.Sprintf("%s: extra admissions from all sources, a key", class.Name)
	note := fmt.Sprintf("%d for all keys together", t.sum)
	var lines []Line
	switch {
	case c.Bounds.Extra.Unbounded || class.OnFailure == "allow":
		lines = append(lines, figure(name, t.extra, note))
	case c.Bounds.Extra.ByEvents || c.forgets(class):
		lines = append(lines, figure(name, t.extra, note),
			bound(fmt.Sprintf("%s: … from all sources, less what is excused", class.Name), promised, t.unexcused, ""))
	default:
		lines = append(lines, bound(name, promised, t.extra, "%s", note))
	}
	switch {
	case class.NeverFull:
		lines = append(lines, bound(fmt.Sprintf("%s: wrong denials from all sources", class.Name), 0, t.denied, ""))
	case c.Bounds.StaysUsedUp:
		lines = append(lines, bound(fmt.Sprintf("%s: admissions of used-up keys from all sources", class.Name), 0, t.usedUp, "of %d keys", s.keys))
	}
	return lines
}
