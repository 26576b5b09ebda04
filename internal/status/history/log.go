package history

import (
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/internal/timing"
)

// Log is one node's copy of the history. It is safe for concurrent use.
type Log struct {
	hashed  bool
	hiding  Hiding        // may be nil
	changed chan struct{} // wakes the Keeper

	mu    sync.Mutex
	items []Item // merged; the slice is replaced, and never changed
	added []Item // not merged yet, so that a write of the rules does not pay for a merge

	hadKeys  uint64 // the revision that has last hidden the keys of items which may be in the file
	revision uint64 // counts all changes
	news     uint64 // counts the changes that the other members learn only from this node
}

// NewLog returns an empty log. hashed says that the node hashes the names of clients.
func NewLog(hashed bool) *Log {
	return &Log{hashed: hashed, changed: make(chan struct{}, 1)}
}

// SetHiding makes the log hide keys in all items that it gets. Call it before any other method.
func (l *Log) SetHiding(h Hiding) { l.hiding = h }

// HideKeys hides the keys in the items that the log has, after its [Hiding] has begun to hide them.
func (l *Log) HideKeys() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.merge(nil)
	if items, changed := withHiddenKeys(l.items, l.hiding); changed {
		l.items = Merge(items)
		l.revision++
		l.hadKeys = l.revision
		timing.Signal(l.changed)
	}
}

// Add adds an item that this node has described.
func (l *Log) Add(item Item) {
	item.Hashed = l.hashed
	if l.hiding != nil {
		item, _ = item.withHiddenKeys(l.hiding)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.added = append(l.added, item)
	if len(l.added) >= MaxItems {
		l.merge(nil)
	}
	l.revision++
	if item.By != "" || item.Source != "" {
		l.news++
	}
	timing.Signal(l.changed)
}

// Merge adds the items of another log.
func (l *Log) Merge(items []Item) {
	items, _ = withHiddenKeys(items, l.hiding)
	l.take(items)
}

// take adds items as they are.
func (l *Log) take(items []Item) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.items
	l.merge(items)
	if !slices.EqualFunc(before, l.items, isSameCopy) {
		l.revision++
		timing.Signal(l.changed)
	}
}

func isSameCopy(a, b Item) bool {
	return a.identity() == b.identity() && a.Time.Equal(b.Time) && a.By == b.By && a.Source == b.Source && a.Action == b.Action
}

// merge merges the added items and the given items into l.items. l.mu is held.
func (l *Log) merge(items []Item) {
	if len(l.added)+len(items) > 0 {
		l.items = Merge(l.items, l.added, items)
		l.added = nil
	}
}

// Items returns the history, newest first. The caller must not change the slice.
func (l *Log) Items() []Item { return l.snapshot().items }

// A snapshot is the state of a Log at one time.
type snapshot struct {
	items                   []Item
	revision, news, hadKeys uint64
}

func (l *Log) snapshot() snapshot {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.merge(nil)
	return snapshot{l.items, l.revision, l.news, l.hadKeys}
}
