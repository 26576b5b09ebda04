package driver

import (
	"context"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/owner"
)

// restoring counts the restored counters that a replica has not acknowledged yet. It is guarded by the driver's lock.
type restoring struct{ waiting int }

// Restore merges counters, as they are now, into partitions that this node holds. It returns when their replicas have
// them too. The error is owner.ErrNotHolder if a partition is elsewhere or has moved meanwhile, and owner.ErrFull if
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
		byPartition[p] = append(byPartition[p], e)
	}
	// Only a complete replica is waited for. So the counters of a partition that lacks one are sent again later.
	for len(byPartition) > 0 {
		var err error
		byPartition, err = d.restoreOnce(ctx, byPartition)
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreOnce merges counters and waits for their replicas. It returns the partitions whose replica was incomplete.
func (d *Driver) restoreOnce(ctx context.Context, byPartition map[int][]owner.Entry) (again map[int][]owner.Entry, err error) {
	again = map[int][]owner.Entry{}
	r := new(restoring)
	for p, entries := range byPartition {
		d.event(func(now int64) {
			if !d.hasReplica(p) {
				again[p] = entries
			}
			err = d.restorePartition(now, p, entries, r)
		})
		if err != nil {
			break
		}
	}
	d.event(d.core.Replicate)
	if err != nil {
		return nil, err
	}
	return again, d.awaitReplicas(ctx, slices.Collect(maps.Keys(byPartition)), r)
}

// hasReplica reports whether a partition has a complete replica, or cannot have one. The caller holds mu.
func (d *Driver) hasReplica(p int) bool {
	return d.core.Partition(p).Seeded || len(d.core.Ring().Nodes()) == 1
}

// restorePartition merges counters, and queues them for the replica like charges. The caller holds mu.
func (d *Driver) restorePartition(now int64, p int, entries []owner.Entry, r *restoring) error {
	if d.core.Partition(p).Phase != owner.Holding || !d.cfg.Table.Places(entries[0].ID, entries[0].Name) {
		return owner.ErrNotHolder
	}
	err := d.cfg.Table.Import(p, now, entries)
	for i := range entries {
		if entries[i].Rule.Slack() < 0 { // the rule wants no replica
			continue
		}
		if waits, _ := d.core.Charge(p, entries[i].ID, 1, 0, r); waits {
			r.waiting++
		}
	}
	return err
}

// awaitReplicas waits for the acknowledgements. They also end when a replica is replaced, so it then waits until each
// partition has had a complete replica.
func (d *Driver) awaitReplicas(ctx context.Context, partitions []int, r *restoring) error {
	moved := false
	err := d.until(ctx, func() bool {
		if r.waiting > 0 {
			return false
		}
		moved = slices.ContainsFunc(partitions, func(p int) bool { return d.core.Partition(p).Phase != owner.Holding })
		partitions = slices.DeleteFunc(partitions, d.hasReplica)
		return moved || len(partitions) == 0
	})
	if moved {
		return owner.ErrNotHolder
	}
	return err
}
