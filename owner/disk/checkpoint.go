package disk

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// passTime is how long it takes at most until all counters have been written once more.
	passTime = 10 * time.Minute
	// syncBytes is how much is written between two syncs at most, so that none takes long.
	syncBytes = 4 << 20
	// blockAge is how old a block may become before it is written: all its counters are
	// taken to be as old as the time in it, which errs to denying.
	blockAge = int64(50 * time.Millisecond)
	// handOver is within how many checkpoints of this node every other has had one of its own.
	handOver = 3
)

// pass is how far all counters have been written since the oldest file that is still needed.
type pass struct {
	first       uint64  // the number of its first file; those before go when it is done
	next        int     // the partition to write as a whole next
	done        float64 // the part of all partitions that may have been written by now
	changed     float64 // the part of all counters that the last checkpoint wrote because they had changed
	checkpoints int     // that it has had
	later       bool    // it is not the first since the start
	linger      int     // for how many more checkpoints the older files may have the only copy of a partition that was handed off
}

// upTo is up to which partition the next checkpoint writes all counters. The more has changed, the
// more they are, so that the files do not outgrow what is in them. The first checkpoint has to write
// nearly all in any case: to the table, what was read or taken over has changed.
func (p *pass) upTo(partitions int) int {
	if !p.later {
		return partitions
	}
	done := p.done + max(float64(every)/float64(passTime), p.changed)
	return min(int(done*float64(partitions)+1e-9), partitions)
}

// checkpoint is what one checkpoint works with.
type checkpoint struct {
	entries  []owner.Entry
	block    block
	began    int64        // the block's first counter was copied
	unsynced []written    // since the last sync
	open     atomic.Int64 // how many these are, for others
	bytes    int64        // since the last sync
	counters int          // in all
	changed  int          // of them, those that the pass would not have written now
	total    int64        // bytes in all

	busy   atomic.Bool // a checkpoint is in progress
	copies blockQueue  // of counters that were handed off
}

type written struct {
	partition int
	id        owner.ID
}

// write is one checkpoint. It goes on with the pass up to that partition. Of all counters it
// writes those under rules for which may is true; nil means all.
func (d *Disk) write(ctx context.Context, upTo int, may func(*algorithm.Rule) bool) error {
	began := time.Now()
	if err := d.persist(ctx, upTo, may); err != nil {
		return err
	}
	r := &d.checkpoint
	synced := int(d.syncer.wrote.counters.Swap(0))
	r.changed += synced
	r.counters += synced
	r.total += d.syncer.wrote.bytes.Swap(0)
	took := time.Since(began)
	d.advance(upTo)
	d.cfg.Observer.DiskWritten(r.counters, r.total, size(d.dir), took)
	return nil
}

// persist writes and syncs the counters of a checkpoint, without advancing the pass.
func (d *Disk) persist(ctx context.Context, upTo int, may func(*algorithm.Rule) bool) error {
	r := &d.checkpoint
	r.counters, r.changed, r.total = 0, 0, 0
	r.busy.Store(true)
	defer r.busy.Store(false)
	err := d.writeAll(ctx, upTo, may)
	if err == nil {
		err = d.sync()
	}
	if err == nil {
		err = d.writeCopies() // last, because a partition may be handed off before writeAll reaches it
	}
	if err != nil {
		d.takeBack()
		if ctx.Err() == nil {
			d.health.fail(err, cannotWrite)
		}
	}
	return err
}

// writeCopies writes the counters that HandedOff has copied.
func (d *Disk) writeCopies() error {
	bytes, err := d.checkpoint.copies.writeTo(&d.log)
	d.checkpoint.total += bytes
	return err
}

// writeAll writes what has changed, and of the partitions up to that one all.
func (d *Disk) writeAll(ctx context.Context, upTo int, may func(*algorithm.Rule) bool) error {
	r := &d.checkpoint
	defer func() { clear(r.entries[:cap(r.entries)]) }() // the names in them keep segments alive
	for p := range d.cfg.Partitions {
		which := owner.Changes{Rule: may, Unchanged: d.pass.next <= p && p < upTo}
		for from, done := owner.Cursor(0), false; !done; {
			if err := ctx.Err(); err != nil {
				return err
			}
			now := d.cfg.Now()
			r.entries, from, done = d.cfg.Table.ExportChanges(r.entries[:0], p, now, from, which)
			if !which.Unchanged {
				r.changed += len(r.entries)
			}
			if err := d.add(p, now, done); err != nil {
				return err
			}
			runtime.Gosched() // others may wait for the partition's lock
		}
	}
	return nil
}

// add writes the counters that were just copied, as soon as there are enough for a block. It
// waits for the last of a partition if it can: a table that gets all at once, and so knows how
// many they are, takes them several times as fast.
func (d *Disk) add(partition int, now int64, last bool) error {
	r := &d.checkpoint
	if r.block.empty() {
		r.began = now
	}
	for i := range r.entries {
		r.block.add(&r.entries[i])
		r.unsynced = append(r.unsynced, written{partition, r.entries[i].ID})
	}
	r.open.Store(int64(len(r.unsynced)))
	if !(last && r.block.full()) && !r.block.large() && now-r.began < blockAge {
		return nil
	}
	if err := d.flush(); err != nil || r.bytes < syncBytes {
		return err
	}
	return d.sync()
}

func (d *Disk) flush() error {
	r := &d.checkpoint
	if r.block.empty() {
		return nil
	}
	bytes := r.block.seal(d.wall())
	defer r.block.reset()
	r.bytes += int64(len(bytes))
	return d.log.write(bytes)
}

func (d *Disk) sync() error {
	if err := d.flush(); err != nil {
		return err
	}
	if err := d.log.sync(); err != nil {
		return err
	}
	r := &d.checkpoint
	r.counters += len(r.unsynced)
	r.total += r.bytes
	r.settled()
	return nil
}

// settled notes that the fate of what was written is known.
func (r *checkpoint) settled() {
	r.unsynced, r.bytes = r.unsynced[:0], 0
	r.open.Store(0)
}

// takeBack has the next checkpoint write again what is not on disk for certain.
func (d *Disk) takeBack() {
	r := &d.checkpoint
	var ids []owner.ID
	for i, w := range r.unsynced {
		ids = append(ids, w.id)
		if i+1 == len(r.unsynced) || r.unsynced[i+1].partition != w.partition {
			d.cfg.Table.MarkChanged(w.partition, ids)
			ids = ids[:0]
		}
	}
	r.block.reset()
	r.settled()
}

// advance notes that a checkpoint is on disk. With the last of a pass, older files have become
// needless.
func (d *Disk) advance(upTo int) {
	p := &d.pass
	p.linger = max(0, p.linger-1)
	handedOff := d.handedOff.Swap(false)
	if handedOff && p.next < d.cfg.Partitions { // otherwise this pass had already written the whole partition
		p.linger = handOver
	}
	p.next = upTo
	p.checkpoints++
	p.done = max(p.done+float64(every)/float64(passTime), float64(upTo)/float64(d.cfg.Partitions))
	p.changed = 0
	if counters := d.cfg.Table.Stats().Counters; counters > 0 {
		p.changed = float64(d.checkpoint.changed) / float64(counters)
	}
	if upTo < d.cfg.Partitions || p.linger > 0 || d.keepsOldFiles() || !p.later && p.checkpoints < handOver && d.gaveAway() {
		return
	}
	if err := removeBefore(d.dir, p.first); err != nil {
		d.cfg.Logger.Warn("cannot delete old counter files; will retry", "error", err)
	}
	d.log.end()
	d.pass = pass{first: d.latest.Load() + 1, changed: p.changed, later: true}
	d.syncer.renew.Store(true)
	d.syncer.signal() // Windows cannot delete the syncer's file while it is open
}

// gaveAway says whether counters that were read have left this node. Who took them over may not
// have written them yet: if all nodes stop now, they are only in the files that were read.
func (d *Disk) gaveAway() bool {
	for p := range d.filled {
		if d.filled[p].Load() && d.cfg.Table.Phase(p) == owner.None {
			return true
		}
	}
	return false
}
