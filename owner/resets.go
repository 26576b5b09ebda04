package owner

import (
	"maps"
	"slices"
	"sync"
)

// keptResets is the least number of counters whose latest reset a table remembers. It remembers at most twice as many.
const keptResets = 1 << 15

// recentResets remembers the resets that this node was told of, mainly for its fallback counters, which have no marks.
// The zero value is empty. Its lock is taken last.
type recentResets struct {
	mu             sync.Mutex
	times          map[ID]int64 // the latest reset of each counter
	forgottenUntil int64        // the time of the latest reset that was dropped from times
}

func (r *recentResets) add(id ID, at int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at <= r.latest(id) {
		return
	}
	if r.times == nil {
		r.times = map[ID]int64{}
	}
	r.times[id] = at
	if len(r.times) >= 2*keptResets {
		r.forgetOlderHalf()
	}
}

func (r *recentResets) forgetOlderHalf() {
	sorted := slices.Sorted(maps.Values(r.times))
	r.forgottenUntil = sorted[len(sorted)/2-1]
	maps.DeleteFunc(r.times, func(_ ID, at int64) bool { return at <= r.forgottenUntil })
}

// latest returns the latest time at which the counter may have been reset, or 0. The caller holds mu.
func (r *recentResets) latest(id ID) int64 { return max(r.times[id], r.forgottenUntil) }

// since reports whether the counter may have been reset since the given time.
func (r *recentResets) since(id ID, at int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	latest := r.latest(id)
	return latest != 0 && latest >= at
}

// has is like since, but reports false for a reset that was forgotten.
func (r *recentResets) has(id ID, since int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	at, found := r.times[id]
	return found && at >= since
}

// NoteReset records that a counter was reset, so that this node ignores earlier fallback usage.
func (t *Table) NoteReset(now int64, id ID) { t.resets.add(id, now) }

// ResetSince reports whether [Table.NoteReset] may have recorded a reset of the counter at or after the given time.
func (t *Table) ResetSince(id ID, at int64) bool { return t.resets.since(id, at) }
