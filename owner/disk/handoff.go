package disk

import (
	"cmp"
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// HandedOff must be called when another node has taken a partition over, before the table drops it. The
// new owner has not written those counters yet, so HandedOff copies the ones that this node has not written
// either. The copies go to disk when the counters would have: with the next checkpoint, and before any waiting
// answer is sent. HandedOff does not wait for the disk.
func (d *Disk) HandedOff(partition int) {
	d.handedOff.Store(true)
	if !d.Loaded() {
		return
	}
	forCheckpoint := copier{disk: d, to: &d.checkpoint.copies}
	forSyncer := copier{disk: d, to: &d.syncer.copies}
	d.export(partition, owner.Changes{Rule: d.worthWriting()}, func(e *owner.Entry) {
		forCheckpoint.add(e)
		if waitsForDisk(e.Rule) {
			forSyncer.add(e)
		}
	})
	if d.checkpoint.busy.Load() { // a counter no longer counts as changed when a checkpoint has copied it, but not yet synced it
		d.export(partition, owner.Changes{Rule: waitsForDisk, Unchanged: true}, forSyncer.add)
	}
	forCheckpoint.seal()
	forSyncer.seal()
	d.syncer.signal()
}

func waitsForDisk(r *algorithm.Rule) bool { return r.Durability == limit.DurabilityDisk }

// export calls f for the selected counters of a partition.
func (d *Disk) export(partition int, which owner.Changes, f func(*owner.Entry)) {
	var entries []owner.Entry
	for from, done := owner.Cursor(0), false; !done; {
		entries, from, done = d.cfg.Table.ExportChanges(entries[:0], partition, d.cfg.Now(), from, which)
		for i := range entries {
			f(&entries[i])
		}
	}
}

// copier encodes counters into blocks, and queues the blocks.
type copier struct {
	disk  *Disk
	to    *blockQueue
	block block
}

func (c *copier) add(e *owner.Entry) {
	if c.block.empty() && c.to.full() {
		return
	}
	c.block.add(e)
	if c.block.large() {
		c.seal()
	}
}

func (c *copier) seal() {
	if c.block.empty() {
		return
	}
	c.to.push(slices.Clone(c.block.seal(c.disk.wall())))
	c.block.reset()
}

// maxQueued limits the bytes in a blockQueue, which is enough for about half a million counters.
const maxQueued = 32 << 20

// blockQueue holds sealed blocks until they are on disk. Any goroutine may push, but only one may write.
type blockQueue struct {
	limit int // in bytes; 0 means maxQueued

	mu     sync.Mutex
	blocks [][]byte
	bytes  int
}

func (q *blockQueue) full() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes >= cmp.Or(q.limit, maxQueued)
}

func (q *blockQueue) push(block []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.blocks = append(q.blocks, block)
	q.bytes += len(block)
}

// peek returns the queued blocks, oldest first.
func (q *blockQueue) peek() [][]byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.blocks
}

// remove removes the n oldest blocks.
func (q *blockQueue) remove(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, block := range q.blocks[:n] {
		q.bytes -= len(block)
	}
	q.blocks = slices.Delete(q.blocks, 0, n)
}

// writeTo writes the queued blocks, and syncs the log. It returns their size. After an error they stay queued.
func (q *blockQueue) writeTo(l *log) (bytes int64, err error) {
	blocks := q.peek()
	for _, block := range blocks {
		if err := l.write(block); err != nil {
			return 0, err
		}
		bytes += int64(len(block))
	}
	if err := l.sync(); err != nil {
		return 0, err
	}
	q.remove(len(blocks))
	return bytes, nil
}
