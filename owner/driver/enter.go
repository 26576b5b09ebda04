package driver

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Exchange is to be called before this node serves as the first, with the members that wait
// beside it. It returns when each of them, and each that they know, has told this node whom it
// knows in turn. Else this node would begin without the counters that one of them has read
// from its disk. It returns also when one of them serves by then: this node joins it. The error is that
// of ctx, when members have not answered, or a *LaterRunError.
func (d *Driver) Exchange(ctx context.Context, beside ...membership.Member) error {
	since := d.cfg.Now()
	var records []transfer.Record
	for _, m := range beside {
		records = append(records, transfer.RecordOf(m))
	}
	d.event(func(now int64) { d.core.Exchange(now, records) })
	return d.begin(ctx, func() bool { return d.core.Found() || d.core.Exchanged(since) })
}

// LaterRunError says that the others remember a run of this node with a higher
// boot id, and that it has ended: they do not listen to this one.
type LaterRunError struct{ Boot membership.BootID }

func (e *LaterRunError) Error() string {
	return fmt.Sprintf("other nodes remember a later run of this node, with boot id %v: was the clock set back? Restart the node, or wait ten minutes for them to forget that run", e.Boot)
}

// begin is until, for a run that may be outdated.
func (d *Driver) begin(ctx context.Context, reached func() bool) error {
	var outdated error
	err := d.until(ctx, func() bool {
		if later := d.core.LaterRun(); later != 0 {
			outdated = &LaterRunError{later}
			return true
		}
		return reached()
	})
	return cmp.Or(err, outdated)
}

// Serve lets this node own partitions, and returns when it holds those it owns.
// It does not wait for the end of a split wait, or for the repair of a broken link.
// The error is that of ctx or a *LaterRunError.
func (d *Driver) Serve(ctx context.Context) error {
	d.become(membership.Serving)
	err := d.begin(ctx, func() bool { return d.serving() || d.core.Links().Withdrawn })
	d.event(func(now int64) { d.network.update(d, now) }) // the caller is about to report that the node is ready
	return err
}

// Withdraw is the event that the others cannot reach this node, though it runs: it owns nothing
// until Serve is called again. They go on without it.
func (d *Driver) Withdraw() { d.become(membership.Joining) }

// StepBack is like Withdraw, for a node that will not serve again soon; see [transfer.Core.StepBack].
func (d *Driver) StepBack() { d.event(d.core.StepBack) }

// GiveUpName makes this node continue under another ID; see [transfer.Core.GiveUpName].
func (d *Driver) GiveUpName() { d.event(d.core.GiveUpName) }

func (d *Driver) become(s membership.State) {
	d.event(func(now int64) { d.core.Become(now, s) })
}

// serving says whether this node serves, holds what it owns and may decide.
func (d *Driver) serving() bool {
	return d.core.Self().State == membership.Serving && !d.core.Fenced() && d.incoming() == 0
}

// incoming counts the partitions that this node is acquiring, except those that the split wait holds back.
func (d *Driver) incoming() int { return max(d.core.Acquiring()-d.core.Waiting().Partitions, 0) }

// until waits for a state that events lead to. reached is called under the lock.
func (d *Driver) until(ctx context.Context, reached func() bool) error {
	for {
		d.mu.Lock()
		if reached() {
			d.mu.Unlock()
			return nil
		}
		if d.changed == nil {
			d.changed = make(chan struct{})
		}
		changed := d.changed
		d.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
