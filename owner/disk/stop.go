package disk

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/owner"
)

// prepareTime is how long PrepareStop may delay a hand-over.
const prepareTime = time.Second

// PrepareStop writes the counters that have changed, before a stopping node gives them away. If
// all nodes are stopping, the counters end up on one node, and the others must be able to start
// again without it. For the same reason, older files are kept from now on.
//
// PrepareStop returns after a second at most. Only the first call has an effect.
func (d *Disk) PrepareStop(ctx context.Context) {
	d.prepareStop.Do(func() {
		close(d.stopping)
		d.writeBeforeStop(ctx)
	})
}

// Stopping returns a channel that is closed when PrepareStop is called.
func (d *Disk) Stopping() <-chan struct{} { return d.stopping }

func (d *Disk) isStopping() bool {
	select {
	case <-d.stopping:
		return true
	default:
		return false
	}
}

func (d *Disk) writeBeforeStop(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, prepareTime)
	defer cancel()
	_ = d.inTurn(ctx, func() error { // write reports failures, and Finish tries again
		if !d.loaded || d.closed {
			return nil
		}
		return d.write(ctx, d.pass.next, nil)
	})
}

// keepsOldFiles reports whether a stopping node may still need the files of earlier passes. Only
// a node that ends with all partitions, and with all that it has read, does not.
func (d *Disk) keepsOldFiles() bool {
	if !d.isStopping() {
		return false
	}
	for p := range d.cfg.Partitions {
		if d.cfg.Table.Phase(p) == owner.None {
			return true
		}
	}
	return d.readLate || !d.ending.Load()
}
