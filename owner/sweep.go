package owner

import (
	"context"
	"runtime"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	// sweepPeriod is how long the sweep takes over all partitions, and so about
	// how long a counter that equals a fresh one may stay.
	sweepPeriod = 20 * time.Second
	// A table of up to smallTable bytes is swept in smallSteps steps, because waking the process
	// for each partition would cost more than the sweep. The steps fall on whole seconds, like other jobs.
	smallTable = 4 << 20
	smallSteps = 20
	// rushPause is the least time between two sweeps in a hurry, for which a
	// new counter that was refused asks.
	rushPause = time.Second
	// sweepSlots is how many counters the sweep looks at before it lets
	// goroutines that wait for the partition's lock go first: a few microseconds.
	sweepSlots = 512
	// sweepBurst is after how many such steps in one partition the sweep leaves its
	// core to others for a while. Else it would keep the core until the system takes it
	// away, and other threads would wait for milliseconds.
	sweepBurst = 8
	sweepRest  = 200 * time.Microsecond

	// A segment is built anew when a third of its room is waste, and when memory
	// is tight, an eighth: new counters of other segments may be refused for it.
	usualWaste, tightWaste = 3, 8
)

// Run sweeps the table, a few partitions at a time, until ctx ends.
func (t *Table) Run(ctx context.Context) {
	step, interval := t.nextSweep()
	tick := time.NewTimer(timing.UntilMultiple(time.Now(), interval))
	defer tick.Stop()
	rushed := t.now() - int64(rushPause)
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			due := step
			step, interval = t.nextSweep()
			tick.Reset(timing.UntilMultiple(time.Now(), interval))
			t.Sweep(t.now(), due)
		case <-t.pressed:
			if now := t.now(); now-rushed >= int64(rushPause) {
				rushed = now
				t.rush(ctx)
			}
		}
	}
}

// nextSweep returns how many partitions Run sweeps each time that it wakes up, and how often it does.
func (t *Table) nextSweep() (partitions int, interval time.Duration) {
	steps := len(t.partitions)
	if t.memory.used.Load() <= smallTable {
		steps = min(steps, smallSteps)
	}
	partitions = (len(t.partitions) + steps - 1) / steps
	return partitions, sweepPeriod / time.Duration(steps)
}

// rush sweeps every partition at once.
func (t *Table) rush(ctx context.Context) {
	for range t.partitions {
		if ctx.Err() != nil {
			return
		}
		t.Sweep(t.now(), 1)
		runtime.Gosched()
	}
}

// Sweep goes on to the next partitions, so many of them, and drops what equals
// a fresh counter as of now. It returns how many counters it dropped.
func (t *Table) Sweep(now int64, partitions int) (dropped int) {
	t.sweeping.Lock()
	defer t.sweeping.Unlock()
	for range partitions {
		dropped += t.sweep(&t.partitions[t.cursor], now)
		t.cursor = (t.cursor + 1) % len(t.partitions)
	}
	t.rules.tidy()
	return dropped
}

func (t *Table) sweep(p *partition, now int64) (dropped int) {
	from, more := uint64(0), true
	for steps := 1; more; steps++ {
		var n int
		p.mu.Lock()
		n, from, more = t.sweepStep(p, now, from)
		p.mu.Unlock()
		dropped += n
		if more && steps%sweepBurst == 0 {
			time.Sleep(sweepRest)
		} else if more {
			runtime.Gosched()
		}
	}
	t.relieve(p, now)
	return dropped
}

// sweepStep looks at the next counters of a segment, and tidies it when it has
// seen all. It returns where to go on, or that it was the partition's last.
func (t *Table) sweepStep(p *partition, now int64, from uint64) (dropped int, next uint64, more bool) {
	s := p.segment(from)
	if s == nil {
		return 0, 0, false
	}
	if dropped, next, more = t.dropFresh(p, s, now, from, sweepSlots); more {
		return dropped, next, true
	}
	next, more = s.end()
	t.layout.tidy(p, s)
	return dropped, next, more
}

// dropFresh looks at about so many counters of a segment, beginning with those
// whose Lo is from, and drops the ones that equal fresh ones. It looks and drops
// under one hold of the lock: a counter that is used again in between is not lost.
// It returns where to go on, or that the segment has no more.
func (t *Table) dropFresh(p *partition, seg *segment, now int64, from uint64, budget int) (dropped int, next uint64, more bool) {
	s := &seg.slots
	last := from
	for i := s.from(from); i < len(s.at) && s.used > 0; {
		switch lo := s.at[i].id.Lo; {
		case s.at[i].rule == 0:
			i++
		case budget <= 0 && lo != last: // never between two with the same Lo
			return dropped, lo, true
		default:
			last, budget = lo, budget-1
			if t.dropIfFresh(p, position{seg, i}, now) {
				dropped++ // and the next counter may stand at i now
			} else {
				i++
			}
		}
	}
	return dropped, 0, false
}

// dropIfFresh drops the counter there if it equals a fresh one, and nothing of it is lent or held.
// A window that has only just ended stays until the next sweep, and a calendar period until the next period ends.
func (t *Table) dropIfFresh(p *partition, at position, now int64) bool {
	s := at.slot()
	p.expireReports(now, s.id)
	if p.loans != nil && t.current(p, s, now) != nil || p.isHeld(s.id) {
		return false
	}
	hasTotal := t.sweepTotal(p, at, now)
	if m, marked := p.marks.m[s.id]; marked && m.Gone(now) {
		t.dropMark(p, at)
	}
	t.sweepBranching(p, s, now)
	t.expirePastLoans(p, s.id, now)
	if hasTotal || t.tallies().has(p, now, s.id) || !t.isFresh(p, s, now) || t.keepsEnded(p, s, now) {
		return false
	}
	t.drop(p, at)
	p.floor = max(p.floor, now)
	t.dropped.Add(1)
	return true
}

// isFresh reports whether a counter equals a fresh one and has no mark.
func (t *Table) isFresh(p *partition, s *slot, now int64) bool {
	rule := t.rules.at(s.rule.number())
	return rule.FreshAt(p.state(s, rule)) <= now && p.marks.m[s.id].Gone(now)
}

// keepsEnded reports whether a fresh counter stays, in case it moves to a node whose clock is behind.
// When memory is short, new counters need the room more.
func (t *Table) keepsEnded(p *partition, s *slot, now int64) bool {
	rule := t.rules.at(s.rule.number())
	_, justEnded := rule.ShipEnded(p.state(s, rule), now)
	return justEnded && !t.memory.tight()
}

// drop removes the counter there.
func (t *Table) drop(p *partition, at position) {
	s := at.slot()
	t.dropMark(p, at)
	t.forgetLines(p, s)
	t.dropPastLoans(p, s.id)
	p.setSpilledTotal(s.id, algorithm.Total{})
	p.reports.set(&p.memory, s.id, nil)
	t.tallies().drop(p, s.id)
	p.memory.add(-p.freeLog(logOf(s, t.rules.at(s.rule.number()))))
	t.prefixes.release(at.seg.names.at(s.nameAt()))
	at.seg.names.drop(s.nameAt())
	t.rules.release(s.rule.number())
	at.seg.slots.remove(at.i)
	p.used--
}
