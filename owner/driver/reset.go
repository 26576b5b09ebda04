package driver

import (
	"github.com/ringlimit/ringlimit/owner"
)

// CarryChunk is how many counters Carry copies at a time: about two megabytes. Callers of Merge use the same size.
const CarryChunk = 1 << 14

// Detach makes this node start over in another cluster. It has no members until Members is called.
// change sets the new seed; it is called under the driver's lock, while the table is empty. The result
// has the counters that were in the table, and can be passed to Carry.
func (d *Driver) Detach(change func()) (former *owner.Former) {
	d.event(func(now int64) {
		former = d.cfg.Table.Detach()
		d.core.Reset(now)
		change()
	})
	return former
}

// Carry puts the counters from before a Detach where locate says, as replicas that their new owners
// will merge, and returns their number. It holds the driver's lock only for a part of a chunk at a
// time. It has to return before the next Detach, and before this node serves or drains.
func (d *Driver) Carry(former *owner.Former, locate func(*owner.Entry) (owner.ID, int)) (counters int) {
	at := d.cfg.Now()
	for entries := range former.Drain(at, CarryChunk) {
		counters += len(entries)
		d.carry(at, entries, locate)
	}
	return counters
}

// Merge is like Carry for copies of counters that were made just now. It may be called while the node
// serves, but not during a Detach.
func (d *Driver) Merge(copies []owner.Entry, locate func(*owner.Entry) (owner.ID, int)) {
	d.carry(d.cfg.Now(), copies, locate)
}

func (d *Driver) carry(at int64, entries []owner.Entry, locate func(*owner.Entry) (owner.ID, int)) {
	byPartition := make([][]owner.Entry, d.cfg.Ring.Partitions)
	for i := range entries {
		id, p := locate(&entries[i])
		entries[i].ID = id
		byPartition[p] = append(byPartition[p], entries[i])
	}
	for p, moved := range byPartition {
		if len(moved) > 0 {
			d.event(func(now int64) { d.core.Carry(now, p, at, moved) })
		}
	}
}
