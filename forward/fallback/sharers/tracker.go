package sharers

import (
	"sync"
	"time"
	"weak"
)

// Node is the node whose sharers a Tracker counts. Its methods are called under the Tracker's lock.
type Node interface {
	// Members returns the number of members that the node knows, and whether it is in a split wait.
	Members() (members int, inSplitWait bool)
	// Expected returns how many nodes may exist while the node waits to serve, including nodes that it cannot see.
	Expected() int
	// SetSharers tells the node by how many it has to divide a limit.
	SetSharers(int)
}

// A Tracker keeps a node informed of the number of sharers. It is safe for concurrent use.
type Tracker struct {
	node Node
	now  func() int64

	mu     sync.Mutex // also keeps an earlier number from overwriting a later one
	recent Count
}

// NewTracker returns a Tracker that does not call the node before Count or Update is called.
func NewTracker(node Node, now func() int64) *Tracker { return &Tracker{node: node, now: now} }

// Count returns the number of nodes that divide a limit when no owner answers.
func (t *Tracker) Count() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.count()
}

func (t *Tracker) count() int { return max(t.node.Expected(), t.recent.At(t.now())) }

// Update counts the members again, and passes the number of sharers to the node.
func (t *Tracker) Update() {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	members, inSplitWait := t.node.Members()
	if inSplitWait { // forwarders on the other side have shares too, but nobody waits for them
		members = max(members, t.recent.At(now))
	}
	fell := t.recent.Set(now, members)
	if fell {
		t.updateLater()
	}
	t.node.SetSharers(t.count())
}

// updateLater calls Update when a missing member's share is no longer reserved. Its timer does not keep the tables
// of a closed node in memory.
func (t *Tracker) updateLater() {
	pointer := weak.Make(t)
	time.AfterFunc(Reserved, func() {
		if tracker := pointer.Value(); tracker != nil {
			tracker.Update()
		}
	})
}
