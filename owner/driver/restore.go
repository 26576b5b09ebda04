package driver

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// restoring counts the restored counters that a replica has not acknowledged yet. It is guarded by the driver's lock.
type restoring struct{ waiting int }

// Restore merges counters, as they are now, into partitions that this node holds. It returns when their replicas have
// them too. The error is owner.ErrNotHolder if a partition is elsewhere, and owner.ErrFull if
// the table is already beyond its memory limit. Some counters may have been merged by then, and merging them again
// does no harm.
func (d *Driver) Restore(ctx context.Context, entries []owner.Entry, locate func(name []byte) (owner.ID, int)) error {
	if d.cfg.Table.Overfull() {
		return owner.ErrFull
	}
	byPartition := map[int][]owner.Entry{}
	for _, e := range entries {
		var p int
		e.ID, p = locate(e.Name)
		e.Line, e.Branching = 0, nil // it may have had another name, and so must not be added
		byPartition[p] = append(byPartition[p], e)
	}
	r := new(restoring)
	var err error
	for p, entries := range byPartition {
		d.event(func(now int64) { err = d.restorePartition(now, p, entries, r) })
		if err != nil {
			break
		}
	}
	d.event(d.core.Replicate)
	if err != nil {
		return err
	}
	return d.until(ctx, func() bool { return r.waiting == 0 })
}

// restorePartition merges counters, and queues them for the replica like charges. The caller holds mu.
func (d *Driver) restorePartition(now int64, p int, entries []owner.Entry, r *restoring) error {
	if d.core.Partition(p).Phase != owner.Holding || !d.cfg.Table.IsCurrentID(entries[0].ID, entries[0].Name) {
		return owner.ErrNotHolder
	}
	err := d.cfg.Table.Import(p, now, entries)
	for i := range entries {
		if algorithm.Slack(entries[i].Rule.Spec) < 0 { // the rule wants no replica
			continue
		}
		if waits, _ := d.core.Charge(p, entries[i].ID, 1, 0, r); waits {
			r.waiting++
		}
	}
	return err
}
