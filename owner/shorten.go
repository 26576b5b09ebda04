package owner

import (
	"runtime"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// A table that is short of memory shortens its logs before it refuses a new counter. A shortened log keeps its whole count,
// but some of that count expires late. Logs stop growing a little below the bound, and the sweep shortens them to keep that
// room free. If new counters come faster than the sweep, they shorten logs themselves.

const (
	shortenBatch    = 16 // how many logs are shortened before the memory is looked at again
	otherPartitions = 32 // how many other partitions a new counter searches for logs to shorten
)

// limitLog shortens a log that has outgrown a block of the given shape, unless there is room for a larger block.
func (p *partition) limitLog(rule *algorithm.Rule, state *algorithm.State, shape block) {
	needed := shapeOf(state)
	if needed.size() <= shape.size() || state.C <= minStamps || p.memory.fits(p.logs.need(needed), belowBound) {
		return
	}
	stamps := shape.capacity()
	if stamps > maxPacked {
		stamps -= stamps / 4 // so that a long log is not copied again at each check
	}
	shortenLog(rule, state, stamps, shape.size())
}

// shortenLog shortens a log to so many stamps. If its block would be larger than size, because its costs have become too
// large to be packed, the log is shortened further.
func shortenLog(rule *algorithm.Rule, state *algorithm.State, stamps, size int) {
	for {
		*state = rule.Coarsen(*state, max(stamps, minStamps))
		if stamps <= minStamps || shapeOf(state).size() <= size {
			return
		}
		stamps /= 2
	}
}

// shortenLogs moves a few logs of a class into smaller blocks, and reports whether there were any. The caller holds the
// partition's lock.
func (t *Table) shortenLogs(p *partition, now int64, class int) (found bool) {
	for range shortenBatch {
		b, ok := p.logs.last(class)
		if !ok {
			break
		}
		found = true
		p.floor = max(p.floor, now) // stamps that have expired by now are dropped
		at, _ := p.find(*p.logs.counter(b))
		rule := t.rules.at(at.slot().rule.number())
		state := rule.Receive(rule.Ship(p.state(at.slot(), rule), now), now)
		smaller := block(class - 1)
		shortenLog(rule, &state, smaller.capacity(), smaller.size())
		p.store(at.slot(), b, rule, &state)
	}
	return found
}

// shortenUntil shortens logs, the longest first, until hasRoom returns true. It begins with p, whose lock the caller holds.
// It skips other partitions that are locked, because waiting for them could cause a deadlock.
func (t *Table) shortenUntil(p *partition, now int64, hasRoom func() bool) (found bool) {
	shortenIn := func(p *partition) bool {
		for t.shortenLogs(p, now, p.logs.longestClass()) {
			if hasRoom() {
				return true
			}
		}
		return false
	}
	found = shortenIn(p)
	for tried := 0; !found && tried < otherPartitions; tried++ {
		other := &t.partitions[t.lastShortened.Add(1)%uint32(len(t.partitions))]
		if other.mu.TryLock() {
			found = shortenIn(other)
			other.mu.Unlock()
		}
	}
	return found
}

// relieve shortens the longest logs of a partition by one step, for as long as they take room from new counters.
func (t *Table) relieve(p *partition, now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	class := p.logs.longestClass()
	for t.memory.committed() > t.memory.limit(belowBound) && t.shortenLogs(p, now, class) {
		p.mu.Unlock()
		runtime.Gosched() // checks that wait for the lock go first
		p.mu.Lock()
	}
}
