package holds

import (
	"slices"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/owner"
)

// A List has the requesters of a node: its own, and one for each run of another node whose holds it has adopted.
// It implements transfer.Registry. It is separate from the Service because the driver needs the List, and the
// Service needs the driver.
//
// The zero value is an empty list. Readers take no lock, and Keeper.mu serializes changes.
type List struct {
	requesters atomic.Pointer[[]*Requester] // the slice is replaced, never changed
	leaving    atomic.Bool                  // Service.Leave has begun
}

// Has reports whether any requester has holds in a partition.
func (l *List) Has(partition int) bool {
	return slices.ContainsFunc(l.all(), func(h *Requester) bool { return h.registry.Has(partition) })
}

// PartitionsWithHolds returns the partitions in which any requester has a hold that is not just a charge. A partition may
// appear more than once.
func (l *List) PartitionsWithHolds() (partitions []int) {
	for _, h := range l.all() {
		partitions = append(partitions, h.registry.PartitionsWithHolds()...)
	}
	return partitions
}

// Len returns the number of holds of all requesters.
func (l *List) Len() int {
	n := 0
	for _, h := range l.all() {
		n += h.registry.Len()
	}
	return n
}

// In returns the holds that all requesters have in a partition.
func (l *List) In(partition int, now int64) (held []owner.Hold) {
	for _, h := range l.all() {
		held = append(held, h.registry.In(partition, now)...)
	}
	return held
}

// all returns the requesters. The caller must not change the slice.
func (l *List) all() []*Requester {
	requesters := l.requesters.Load()
	if requesters == nil {
		return nil
	}
	return *requesters
}

// ofRun returns the requester that has the holds of a run, or nil.
func (l *List) ofRun(run string) *Requester {
	for _, h := range l.all() {
		if h.kept.run == run {
			return h
		}
	}
	return nil
}

func (l *List) add(h *Requester) {
	requesters := append(slices.Clone(l.all()), h)
	l.requesters.Store(&requesters)
}

func (l *List) remove(h *Requester) {
	requesters := slices.DeleteFunc(slices.Clone(l.all()), func(other *Requester) bool { return other == h })
	l.requesters.Store(&requesters)
}
