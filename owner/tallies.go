package owner

import (
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// tallyDivisor divides the table's memory: new tallies may use this part of it.
	tallyDivisor = 16

	// A tally normally ends when its requests have been reported. These times apply if a report never comes.
	// reserveFor is for a holder, and is short because a lost correction withholds a client's last units for that long.
	// keepTallyFor is for other copies, and applies only while the holder sends batches.
	reserveFor   = int64(10 * time.Second)
	keepTallyFor = int64(10 * time.Minute)

	// reportsEndAfter ends a holder's reservation early. If no report has arrived for this long, although all nodes were
	// answering, then no node has one left. It is longer than a node waits before it repeats a report.
	reportsEndAfter = int64(3 * time.Second)
)

// tallies gives access to a table's tallies, which count what on_failure: local allows from the table's copies of
// counters. Calls reach them through [Table.Decide]; see [Call].Look.
type tallies struct{ table *Table }

func (t *Table) tallies() tallies { return tallies{t} }

// MarkComplete records that the table has received every counter of a partition, so that an absent counter is unused.
// That stays so until the partition is dropped.
func (t *Table) MarkComplete(partition int) {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	p.complete = p.phase != None
}

// ExpectReports records that more fallback reports may be on their way, because a report has just arrived or a node is
// not answering.
func (t *Table) ExpectReports(now int64) { t.reportsExpectedAt.Store(now) }

// Tallied returns the counters of a partition that have a tally, in a fixed order.
func (t *Table) Tallied(partition int) []ID {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.SortedFunc(maps.Keys(p.tallies), ID.Compare)
}

// ForgetTally drops the tally of a counter that was reset.
func (t *Table) ForgetTally(partition int, id ID) {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	t.tallies().drop(p, id)
}

// The methods below require the partition's lock.

func (ts tallies) hasRoom() bool {
	m := &ts.table.memory
	return m.tallied.Load() < m.max/tallyDivisor && m.used.Load() < m.limit(withinMargin)
}

// store replaces the tally of a counter that exists. It drops a tally that has no missing units.
func (ts tallies) store(p *partition, id ID, y *tally) {
	old := p.tallies[id]
	if stamps := max(minStamps, cap(old.state.Log)); cap(y.state.Log) > stamps && !ts.hasRoom() {
		y.state = y.rule.Coarsen(y.state, stamps)
	}
	grown := y.bytes() - old.bytes()
	ts.table.memory.add(grown)
	ts.table.memory.tallied.Add(grown)
	if y.missing > 0 {
		if p.tallies == nil {
			p.tallies = map[ID]tally{}
		}
		p.tallies[id] = *y
		return
	}
	delete(p.tallies, id)
	if len(p.tallies) == 0 {
		p.tallies = nil
	}
}

func (ts tallies) drop(p *partition, id ID) {
	if p.tallies != nil {
		ts.store(p, id, &tally{})
	}
}

// find returns a counter's tally, or the zero tally. It drops a tally that has ended.
func (ts tallies) find(p *partition, now int64, id ID) (y tally, found bool) {
	y, found = p.tallies[id]
	if !found {
		return tally{}, false
	}
	expired := p.phase == Holding && now >= ts.reservedUntil(&y) || p.phase == Replica && p.importedAt >= y.expiresAt
	wasReset := p.mark(id, now).ResetSince(y.takenAt + 1)
	if expired || wasReset || y.rule.FreshAt(y.state) <= now {
		ts.drop(p, id)
		return tally{}, false
	}
	return y, true
}

// reservedUntil returns when a holder stops waiting for the reports of a tally.
func (ts tallies) reservedUntil(y *tally) int64 {
	since := y.expiresAt - reserveFor
	quietSince := max(since, ts.table.reportsExpectedAt.Load())
	earlyEnd := quietSince + reportsEndAfter
	if earlyEnd > ts.table.until.Load() { // this node has stalled, and could not have received a report
		return y.expiresAt
	}
	return min(y.expiresAt, earlyEnd)
}

// has reports whether a counter has a tally.
func (ts tallies) has(p *partition, now int64, id ID) bool {
	if p.tallies == nil {
		return false
	}
	_, found := ts.find(p, now, id)
	return found
}

// copied returns the table's state of a counter under the given rule. The result shares no memory with the table.
func (ts tallies) copied(p *partition, now int64, id ID, rule *algorithm.Rule) algorithm.State {
	at, found := p.find(id)
	if !found {
		return algorithm.State{}
	}
	own := ts.table.rules.at(at.slot().rule.number())
	return rule.Carry(own, cloneState(p.state(at.slot(), own)), now)
}

// unreported returns how many units of a counter are still expected in reports. It leaves out holds, because a new
// owner learns of them from their nodes.
func (ts tallies) unreported(p *partition, now int64, id ID) int64 {
	if p.tallies == nil {
		return 0
	}
	y, found := ts.find(p, now, id)
	if !found || p.phase == Holding {
		return y.reserved(now)
	}
	y = y.under(y.rule, now)
	return max(0, y.follow(ts.copied(p, now, id, y.rule), now)-y.held)
}

// confirm records that the owner has counted units of a counter that on_failure had allowed.
func (ts tallies) confirm(p *partition, id ID, units int64) {
	y, found := p.tallies[id]
	if found {
		y.confirm(units)
		ts.store(p, id, &y)
	}
}

// changePhase converts the tallies of a partition that is about to enter another phase. A holder's counter grows by
// requests that the tally never sees, so a holder adds the missing units instead of comparing the two.
func (ts tallies) changePhase(p *partition, to Phase) {
	p.complete = to == Holding || p.complete && to != None
	if to == None {
		p.importedAt = 0
	}
	for id, y := range p.tallies {
		now := ts.table.now()
		switch {
		case to == None:
			y = tally{}
		case to == Holding && p.phase != Holding:
			y.missing = ts.unreported(p, now, id)
			y.held, y.running = 0, 0
			y.expiresAt = now + reserveFor
		case to != Holding && p.phase == Holding:
			y.missing = ts.unreported(p, now, id)
			y.state = y.plus(ts.copied(p, now, id, y.rule), now, y.missing)
			y.expiresAt = now + keepTallyFor
		}
		ts.store(p, id, &y)
	}
}

// inherit takes over the tally that has come with a counter, if this node is the counter's owner.
func (ts tallies) inherit(p *partition, now int64, e *Entry) {
	if p.phase == Replica || missedReset(p.mark(e.ID, now), e.Mark.Receive(now)) || !ts.hasRoom() {
		return
	}
	theirs := tally{rule: e.Rule, missing: e.Tallied}
	theirs.state = theirs.plus(e.Rule.Receive(e.State, now), now, e.Tallied)
	ahead := theirs.follow(ts.copied(p, now, e.ID, e.Rule), now)
	if ahead == 0 || !ts.ensureCounter(p, now, &Call{ID: e.ID, Charge: algorithm.Charge{Counter: e.Name, Rule: e.Rule}}) {
		return
	}
	y, _ := ts.find(p, now, e.ID)
	y = y.under(e.Rule, now)
	y.state = y.rule.Merge(y.state, theirs.state, now)
	y.missing = max(y.missing, y.held+ahead) // both tallies may have the same requests
	y.takenAt = now
	y.expiresAt = now + p.tallyLifetime()
	ts.store(p, e.ID, &y)
}

// missedReset reports whether our mark has a reset that theirs lacks. The time of a reset shifts a little in transit.
func missedReset(ours, theirs algorithm.Mark) bool {
	if !theirs.HasReset {
		return ours.HasReset
	}
	return ours.ResetSince(theirs.ResetAt + int64(time.Second))
}

func (p *partition) tallyLifetime() int64 {
	if p.phase == Holding {
		return reserveFor
	}
	return keepTallyFor
}

// ensureCounter creates an empty counter if there is none, and reports whether the counter exists. A tally is swept
// and exported together with its counter.
func (ts tallies) ensureCounter(p *partition, now int64, c *Call) bool {
	_, err := ts.table.slotFor(p, now, c, withinBound)
	return err == nil
}

// contests reports whether a Take at the holder needs units that are reserved for reports. The holder does not deny
// such a call, because the call may itself be in the tally. It leaves the call to on_failure, which knows.
func (ts tallies) contests(p *partition, now int64, c *Call) bool {
	if c.Shadow || !c.Kind().NeedsQuota() {
		return false
	}
	reserved := ts.unreported(p, now, c.ID)
	if reserved == 0 {
		return false
	}
	peek := *c
	peek.Mode = algorithm.Peek
	var v limit.Verdict
	err := ts.table.decideByKind(p, max(now, p.floor), KindPeek, &peek, &v) // without claims
	return err == nil && v.Allowed && c.Least() > v.Remaining-reserved
}
