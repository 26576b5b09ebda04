package owner

import "sync"

// keptResets is the least number of counters whose latest reset a table remembers. It remembers at most twice as many.
const keptResets = 1 << 15

// recentResets remembers when counters were last reset. The zero value is empty. Its lock is taken last.
type recentResets struct {
	mu             sync.Mutex
	newer, older   map[ID]int64
	olderUntil     int64 // the time of the latest reset in older
	forgottenUntil int64 // the time of the latest reset that is in neither map
}

func (r *recentResets) add(id ID, now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.newer == nil {
		r.newer = map[ID]int64{}
	}
	r.newer[id] = max(r.newer[id], now)
	if len(r.newer) < keptResets {
		return
	}
	r.forgottenUntil = r.olderUntil
	r.older = r.newer
	r.olderUntil = now
	r.newer = nil
}

// since reports whether the counter may have been reset since the given time.
func (r *recentResets) since(id ID, at int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	latest := max(r.newer[id], r.older[id], r.forgottenUntil)
	return latest != 0 && latest >= at
}
