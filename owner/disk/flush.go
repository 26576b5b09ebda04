package disk

import (
	"context"
	"errors"
)

var (
	errNotOpen = errors.New("the data directory is not open")
	errFailing = errors.New("the disk has failed, and has not recovered yet")
)

// Flush writes the changed counters without waiting for the next checkpoint, and returns when they are on disk.
// They include the counters that this node has just taken over. Flush does not count as a checkpoint, so it never
// causes older files to be deleted sooner. It returns an error while the disk is failing, even if there was
// nothing to write.
func (d *Disk) Flush(ctx context.Context) error {
	return d.inTurn(ctx, func() error { return d.writeChanges(ctx) })
}

func (d *Disk) writeChanges(ctx context.Context) error {
	if !d.loaded || d.closed {
		return errNotOpen
	}
	if err := d.persist(ctx, d.pass.next, d.worthWriting()); err != nil {
		return err
	}
	if d.Failing() {
		return errFailing
	}
	return nil
}
