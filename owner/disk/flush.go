package disk

import (
	"context"
	"errors"
)

var errNotOpen = errors.New("the data directory is not open")

// Flush writes the changed counters without waiting for the next round, and returns when they are on disk.
// They include the counters that this node has just taken over. Flush does not count as a round, so it never
// causes older files to be deleted sooner.
func (d *Disk) Flush(ctx context.Context) error {
	select {
	case d.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	written := make(chan error, 1)
	go func() {
		defer d.free()
		if !d.loaded || d.closed {
			written <- errNotOpen
			return
		}
		written <- d.persist(ctx, d.pass.next, lasting)
	}()
	select {
	case err := <-written:
		return err
	case <-ctx.Done(): // the disk may never answer
		return ctx.Err()
	}
}
