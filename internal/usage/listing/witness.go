package listing

import (
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// maxLosses is how many losses a witness remembers.
const maxLosses = 16

// A Loss means that a node had to start some partitions without their counters, because other nodes were gone.
type Loss struct {
	At    time.Time  `json:"at"`
	Nodes []LostNode `json:"nodes"` // the nodes that may have the counters
}

// LostNode is a node that was gone.
type LostNode struct {
	Name membership.NodeID `json:"name"`
	Boot membership.BootID `json:"boot,omitzero"` // 0 if it is not known
}

// A Report is what one node can say about missing counters.
type Report struct {
	Losses []Loss `json:"losses,omitempty"`
	// MostOwners is the largest number of owners that the node has seen since it started.
	MostOwners int `json:"most_owners"`
	// HasOldDisk means that the node started with a data directory that it had used before.
	HasOldDisk bool `json:"has_old_disk"`
	// InPlace means that the node has received its partitions, and has passed on all other counters that it had.
	InPlace bool `json:"in_place"`
}

// A Witness remembers what one node has seen of losses. The zero value is ready for use, and is safe for concurrent use.
type Witness struct {
	mu     sync.Mutex
	report Report
}

// SawOldDisk records that the node has started with a data directory that it had used before.
func (w *Witness) SawOldDisk() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report.HasOldDisk = true
}

// SawMembers records the size of the cluster.
func (w *Witness) SawMembers(members []membership.Member) {
	owners := 0
	for _, m := range members {
		if m.Owns() {
			owners++
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report.MostOwners = max(w.report.MostOwners, owners)
}

// SawLoss records a loss.
func (w *Witness) SawLoss(loss Loss) {
	w.mu.Lock()
	defer w.mu.Unlock()
	losses := append(w.report.Losses, loss)
	w.report.Losses = losses[max(0, len(losses)-maxLosses):]
}

// Forget drops the losses that are over, so that they do not count again when one of their nodes leaves for good.
func (w *Witness) Forget(c *Census) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report.Losses = slices.DeleteFunc(w.report.Losses, func(loss Loss) bool {
		return !loss.At.After(c.At) && c.isOver(loss) // the census says nothing about a later loss
	})
}

// Report returns what the witness has seen. The caller adds InPlace.
func (w *Witness) Report() Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	report := w.report
	report.Losses = slices.Clone(report.Losses)
	return report
}
