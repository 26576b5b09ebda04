package disk

import "context"

// takeTurn waits for the turn, and reports false if ctx ends first. Otherwise the caller must call free.
func (d *Disk) takeTurn(ctx context.Context) bool {
	select {
	case d.turn <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (d *Disk) free() { <-d.turn }

// inTurn is like await for work that needs the turn.
func (d *Disk) inTurn(ctx context.Context, work func() error) error {
	if !d.takeTurn(ctx) {
		return ctx.Err()
	}
	return await(ctx, func() error {
		defer d.free()
		return work()
	})
}

// await returns the result of work, or the error of ctx if that ends first, because the disk may never answer.
func await(ctx context.Context, work func() error) error {
	done := make(chan error, 1)
	go func() { done <- work() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
