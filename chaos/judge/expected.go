package judge

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// Expected is a step expect, as it was carried out.
type Expected struct {
	*scenario.Expect
	Line     int    // of the step, in its file
	From     int64  // when it began, on the history's clock
	Key      uint32 // the first key then
	*Running        // a pointer, so that Expected stays comparable; needed for OwnedWithin and RingChanges

	// Foreign are the checks meanwhile at nodes that do not own their key, and ByLease those of them that a lease decided.
	Foreign, ByLease int64
}

// Running lists the nodes that were running when a step began.
type Running struct{ Nodes []int }

func (e *Expected) to() int64 { return e.From + int64(e.For) }

func (e *Expected) name(what string, args ...any) string {
	return fmt.Sprintf("line %d: ", e.Line) + fmt.Sprintf(what, args...)
}

// expected judges one stretch. A Line has an upper bound only, so a lower one is put as what is missing.
func (c *Case) expected(e *Expected, t *tally) (lines []Line) {
	admitted, limit := c.admittedIn(e), c.Keys.Class(e.Key).Limit
	for _, where := range slices.Sorted(maps.Keys(e.Least)) {
		least, got := e.Least[where], admitted[where]
		lines = append(lines, bound(e.name("%s admitted less than %v, by", where, least), 0, max(0, least.Of(limit)-got), "%d of %d in %v", got, limit, e.For))
	}
	for _, where := range slices.Sorted(maps.Keys(e.Most)) {
		lines = append(lines, bound(e.name("%s admitted", where), e.Most[where].Of(limit), admitted[where], "of %d in %v", limit, e.For))
	}
	if e.Leased > 0 {
		lines = append(lines, e.leased())
	}
	if e.Unanswered != nil {
		lines = append(lines, c.unansweredIn(e.name("checks without an owner's verdict"), e.From, e.to(), *e.Unanswered))
	}
	if e.OwnedWithin > 0 {
		lines = append(lines, c.recovery(e))
	}
	if e.RingChanges != nil {
		lines = append(lines, c.ringChanges(e))
	}
	if e.Exact {
		lines = append(lines, bound(e.name("extra admissions so far, a key"), 0, c.extraUntil(e.to(), t), ""))
	}
	return lines
}

// admittedIn is what the first key was admitted wholly within the stretch, by region.
func (c *Case) admittedIn(e *Expected) map[string]int64 {
	admitted := map[string]int64{}
	for r := range c.History.Records() {
		if r.Key == e.Key && r.Allowed && r.ByOwner() && r.Call >= e.From && r.Return < e.to() {
			admitted[c.Regions[int(r.Node)]] += int64(r.Cost)
			admitted[scenario.Everywhere] += int64(r.Cost)
		}
	}
	return admitted
}

// unansweredIn judges how many of the checks that began between two times no owner decided.
func (c *Case) unansweredIn(name string, from, to int64, most scenario.Share) Line {
	var checks, unanswered int64
	for r := range c.History.Records() {
		if r.Call < from || r.Call >= to {
			continue
		}
		checks++
		if !r.ByOwner() {
			unanswered++
		}
	}
	if checks == 0 {
		return bound(name, 0, 1, "there was no check, which proves nothing")
	}
	return bound(name, most.Of(checks), unanswered, "of %d", checks)
}

func (e *Expected) leased() Line {
	name := e.name("checks of another node's key without a lease")
	if e.Foreign == 0 {
		return bound(name, 0, 1, "there was no such check, which proves nothing")
	}
	promised := scenario.Share{Percent: 100 - e.Leased}.Of(e.Foreign)
	return bound(name, promised, e.Foreign-e.ByLease, "%.1f %% of %d by leases", 100*float64(e.ByLease)/float64(e.Foreign), e.Foreign)
}

// extraUntil is the most by which a key was admitted beyond A, of those that nobody asked for after that time.
func (c *Case) extraUntil(at int64, t *tally) (extra int64) {
	for key, a := range t.accounts {
		if a.last <= at && c.Keys.Class(key).Algorithm != scenario.Concurrency {
			extra = max(extra, a.owner-Admits(c.Keys.Class(key), c.wall(a.first), c.wall(a.last)))
		}
	}
	return extra
}
