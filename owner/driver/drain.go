package driver

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Drain gives all partitions away, and the replicas that it keeps, and returns when
// the others have them, or when there is nobody who could. When ctx ends before,
// the error says how many were left. Replicas whose holders live are waited for as
// well, since until there are others a crash would lose counters, but they are no
// error: nothing goes with this node that is not elsewhere.
//
// From the first call until Outlast returns, this node stands in whenever no other owner serves:
// it takes all partitions and decides for them.
func (d *Driver) Drain(ctx context.Context) error {
	d.event(d.core.Drain)
	err := d.until(ctx, d.core.Drained)
	if err == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch partitions, copies := d.core.Left(); {
	case partitions > 0:
		return fmt.Errorf("%d partitions were not handed off: %w", partitions, err)
	case copies > 0:
		return fmt.Errorf("replicas of %d partitions, whose owners may be gone, were not handed off: %w", copies, err)
	}
	return nil
}

// Outlast follows Drain. If this node stands in, Outlast waits until the other nodes that stop
// have left, or until a new owner has taken over. It reports false if ctx ends first. In both
// cases the node does not begin to stand in afterwards.
func (d *Driver) Outlast(ctx context.Context) bool {
	err := d.until(ctx, func() bool {
		done := d.core.Drained() && len(d.core.StandsInFor()) == 0
		if done {
			d.core.StayAsIs() // under the same lock, or the node might take partitions over in between
		}
		return done
	})
	if err != nil {
		d.event(func(int64) { d.core.StayAsIs() })
	}
	return err == nil
}

// successorTime is how long a stand-in that resigns waits for another node to stand in.
const successorTime = 500 * time.Millisecond

// Resign asks the other owners that stop to stand in for this node, and reports whether one of
// them does within a moment. If so, call Drain to wait for the hand-over. If not, this node decides
// until it leaves.
func (d *Driver) Resign(ctx context.Context) bool {
	resigned := false
	d.event(func(now int64) {
		isOwner := func(r transfer.Record) bool { return r.Owner }
		resigned = d.core.Found() || slices.ContainsFunc(d.core.StandsInFor(), isOwner)
		if resigned {
			d.core.Resign(now)
		}
	})
	if !resigned {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, successorTime)
	defer cancel()
	if d.until(ctx, d.core.Found) == nil {
		return true
	}
	d.become(membership.Serving)
	return false
}

// StepDown asks the other nodes that stop to stand in for this node; see transfer.Core.StepDown.
func (d *Driver) StepDown() { d.event(d.core.StepDown) }

// StandsInFor lists the other members that are stopping, if this node decides for them.
func (d *Driver) StandsInFor() []transfer.Record { return locked(d, d.core.StandsInFor) }

// Receivers lists the other members that may have counters from this node.
func (d *Driver) Receivers() []transfer.Record { return locked(d, d.core.Receivers) }

// AwaitStepDown waits until none of these members owns partitions, or until ctx ends. It reports
// whether the former happened.
func (d *Driver) AwaitStepDown(ctx context.Context, members []membership.NodeID) bool {
	owns := func(id membership.NodeID) bool { return d.core.Ring().Index(id) >= 0 }
	return d.until(ctx, func() bool { return !slices.ContainsFunc(members, owns) }) == nil
}

// AwaitPartitions waits until this node holds all partitions that it owns, or until ctx ends. It does not
// wait for partitions that the split wait holds back.
func (d *Driver) AwaitPartitions(ctx context.Context) {
	_ = d.until(ctx, func() bool { return d.incoming() == 0 })
}

// watchStandIn logs when this node begins or ceases to stand in. The caller holds mu.
func (d *Driver) watchStandIn() {
	standsIn := d.core.StandsIn()
	if standsIn == d.standsIn {
		return
	}
	d.standsIn = standsIn
	if standsIn {
		d.cfg.Logger.Info("no other owner is serving; this node keeps deciding checks while it shuts down")
	} else {
		d.cfg.Logger.Info("this node stopped deciding checks for other nodes and is draining again")
	}
}

// HasOwner reports whether any node serves, which may be a stand-in.
func (d *Driver) HasOwner() bool { return len(locked(d, d.core.Ring).Nodes()) > 0 }

// Records returns what this node knows of the members. The caller must not change it.
func (d *Driver) Records() []transfer.Record { return locked(d, d.core.Records) }

// Draining reports whether this run of a member is stopping. The driver learns that over the peer port, even if
// gossip loses the announcement.
func (d *Driver) Draining(m membership.Member) bool {
	return slices.ContainsFunc(d.Records(), func(r transfer.Record) bool {
		return r.ID == m.ID && r.Boot == m.Boot && r.State == membership.Draining
	})
}

// Depart is the event that this node says goodbye to the gossip, after Drain.
func (d *Driver) Depart() { d.event(d.core.Depart) }
