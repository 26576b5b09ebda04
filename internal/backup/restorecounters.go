package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

const (
	// restoreBatch is roughly how many bytes of counters a restore sends to the owners at a time.
	restoreBatch = 1 << 20
	// restoreCallTime is how long an owner may take to merge and replicate one block.
	restoreCallTime = 5 * time.Second
	// restorePatience is how long a batch is tried again while its owners change or do not answer. A node that
	// joins refuses its batch until it has all the partitions.
	restorePatience = time.Duration(transfer.LongestPacing) + 30*time.Second
	// The pause between two tries doubles, because each try makes the owner merge counters again.
	firstRestorePause   = 100 * time.Millisecond
	longestRestorePause = time.Second
)

var errNoOwner = errors.New("no node owns the counters")

// sendCounters merges the counters of a backup at their owners, and returns how many of them have not expired. When it
// returns, they are replicated and on disk.
func (r *restore) sendCounters(ctx context.Context) (restored int, err error) {
	var batch Block
	size := 0
	err = r.upload.ReadCounters(func(b Block) error {
		b.Advance(time.Now())
		for i := range b.Entries {
			r.Rename(&b.Entries[i])
		}
		restored += len(b.Entries)
		size += sizeOf(b.Entries)
		batch.At = b.At
		batch.Entries = append(batch.Entries, b.Entries...)
		if size < restoreBatch {
			return ctx.Err()
		}
		err := r.deliverBatch(ctx, batch)
		batch.Entries = batch.Entries[:0]
		size = 0
		return err
	})
	if err != nil {
		return restored, err
	}
	if err := r.deliverBatch(ctx, batch); err != nil {
		return restored, err
	}
	return restored, r.Flush(ctx)
}

// sizeOf estimates the bytes that counters take in a block.
func sizeOf(entries []owner.Entry) (size int) {
	for i := range entries {
		size += 32 + len(entries[i].Name) + 16*len(entries[i].State.Log)
	}
	return size
}

// deliverBatch sends counters to their owners, and tries again until all of them are merged.
func (r *restore) deliverBatch(ctx context.Context, batch Block) error {
	deadline := time.Now().Add(restorePatience)
	for pause := firstRestorePause; ; pause = min(2*pause, longestRestorePause) {
		var err error
		batch.Entries, err = r.sendToOwners(ctx, batch)
		if err == nil || errors.Is(err, owner.ErrFull) || time.Now().After(deadline) {
			return err
		}
		if err := timing.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// sendToOwners calls all owners at once, and returns the counters of the calls that failed.
func (r *restore) sendToOwners(ctx context.Context, batch Block) (failed []owner.Entry, err error) {
	byOwner := map[membership.NodeID][]owner.Entry{}
	for _, e := range batch.Entries {
		_, id, _ := r.Router.Locate(e.Name)
		byOwner[id] = append(byOwner[id], e)
	}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for id, entries := range byOwner {
		calls.Go(func() {
			failure := r.sendToOwner(ctx, id, Block{At: batch.At, Entries: entries})
			if failure == nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			failed = append(failed, entries...)
			err = errors.Join(err, failure)
		})
	}
	calls.Wait()
	return failed, err
}

func (r *restore) sendToOwner(ctx context.Context, id membership.NodeID, block Block) error {
	member, known := r.Roster.View().Find(id)
	if !known {
		return errNoOwner
	}
	for encoded := range block.Encode() {
		if err := r.sendBlock(ctx, member, encoded); err != nil {
			return fmt.Errorf("node %s: %w", member.Name(), err)
		}
	}
	return nil
}

func (r *restore) sendBlock(ctx context.Context, to membership.Member, encoded []byte) error {
	ctx, cancel := context.WithTimeout(ctx, restoreCallTime+r.Driver.Patience())
	defer cancel()
	if to.ID == r.Roster.ID() {
		return r.Merge(ctx, encoded, r.result.Repeated)
	}
	return r.Pool.Restore(ctx, to, encoded, r.result.Repeated)
}

// Merge merges a block of a backup into the counters that this node holds.
//
// The first time, the backup's usage is new to this cluster, so no refund that was made here may be taken out of it.
// When the same backup is restored again, its counters are merely old copies, which must not undo a later reset.
func (b *Backups) Merge(ctx context.Context, encoded []byte, repeated bool) error {
	block, err := DecodeBlock(encoded)
	if err != nil {
		return err
	}
	block.Advance(time.Now())
	if !repeated {
		for i := range block.Entries {
			block.Entries[i].Origin = owner.Firsthand
		}
	}
	return b.Driver.Restore(ctx, block.Entries, b.Cluster.Locate)
}
