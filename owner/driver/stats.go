package driver

import (
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Stats are a driver's figures at one moment.
type Stats struct {
	Acquiring int   // partitions that this node owns and does not hold yet
	Unguarded int   // partitions held without a complete replica elsewhere
	Lag       int64 // nanoseconds since the oldest charge left that has no replica yet
	Fenced    bool
}

// Stats looks at all partitions.
func (d *Driver) Stats() Stats {
	d.mu.Lock()
	defer d.mu.Unlock()
	return Stats{
		Acquiring: d.core.Acquiring(),
		Unguarded: d.core.Unguarded(),
		Lag:       d.core.Lag(d.cfg.Now()),
		Fenced:    d.core.Fenced(),
	}
}

// Partitions shows what this node does with each partition, and what it knows of
// what others do.
func (d *Driver) Partitions() []transfer.Partition {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := make([]transfer.Partition, d.cfg.Ring.Partitions)
	for p := range all {
		all[p] = d.core.Partition(p)
	}
	return all
}

// Self is what this node says of itself.
func (d *Driver) Self() transfer.Record { return locked(d, d.core.Self) }

// Fenced is [Stats.Fenced], without the cost of looking at every partition.
func (d *Driver) Fenced() bool { return locked(d, d.core.Fenced) }

// Fingerprint is that of the ring that this node goes by.
func (d *Driver) Fingerprint() uint64 { return locked(d, d.core.Ring).Fingerprint() }

// Life is what this node knows of whether a member's process runs.
func (d *Driver) Life(now int64, id membership.NodeID) transfer.Life {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.core.Life(now, id)
}

// TakeGaps returns the takeovers without counters that have occurred since the previous call.
func (d *Driver) TakeGaps() []transfer.Gap { return locked(d, d.core.TakeGaps) }

// InPlace reports whether this node holds all partitions that it owns, and has no counters that another owner lacks.
func (d *Driver) InPlace() bool { return locked(d, d.core.InPlace) }
