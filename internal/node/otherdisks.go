package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

const (
	// othersFlushTime is how long a leaving node waits for the disks of the nodes that have its counters.
	othersFlushTime = 5 * time.Second
	// diskTestTime is how long a stopping node waits to learn whether the disk of another node works.
	diskTestTime = time.Second
	// stepDownTime is how long a leaving node waits for a node with a failing disk to step down.
	stepDownTime = 2 * time.Second
	// diskWatchInterval is how often a stopping node looks whether its own disk fails.
	diskWatchInterval = 50 * time.Millisecond
)

// flushOthers asks members to write their changed counters, and returns the result for each.
func (n *Node) flushOthers(ctx context.Context, members []transfer.Record, timeout time.Duration) map[membership.NodeID]error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	results := map[membership.NodeID]error{}
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, r := range members {
		m, known := n.roster.View().Find(r.ID)
		if !known || !m.Owner {
			continue
		}
		calls.Go(func() {
			err := n.pool.Flush(ctx, m)
			mu.Lock()
			defer mu.Unlock()
			results[m.ID] = err
		})
	}
	calls.Wait()
	return results
}

// awaitOthersDisks returns when the other owners have written the counters that this node has handed off. Until
// then, some counters may be on no disk but this node's, which may be deleted as soon as the node has left.
func (n *Node) awaitOthersDisks(ctx context.Context) {
	ctx, cancel := atLeast(ctx, lastMoment)
	defer cancel()
	results := n.flushOthers(ctx, n.driver.Receivers(), othersFlushTime)
	for _, r := range n.driver.Receivers() {
		// A receiver that drains may have left by now, and has then waited for its own receivers.
		if err := results[r.ID]; err != nil && r.State == membership.Serving {
			n.cfg.Logger.Warn("a member has not confirmed that the counters handed off to it are on disk", "peer", string(r.ID), "error", err)
		}
	}
}

// relieveFailingDisks keeps this node from leaving just before a stand-in finds that it cannot write the counters.
// It makes the owners write. If none of them can, it gives them time to step down, and takes the counters over.
func (n *Node) relieveFailingDisks(ctx context.Context) {
	ctx, cancel := atLeast(ctx, lastMoment)
	defer cancel()
	for n.disk != nil && !n.disk.Failing() {
		owners := slices.DeleteFunc(n.driver.Receivers(), func(r transfer.Record) bool { return r.State != membership.Serving })
		results := n.flushOthers(ctx, owners, diskTestTime)
		if len(results) == 0 || anySucceeded(results) {
			return
		}
		waiting, cancel := context.WithTimeout(ctx, stepDownTime)
		steppedDown := n.driver.AwaitStepDown(waiting, slices.Collect(maps.Keys(results)))
		cancel()
		if !steppedDown {
			return
		}
		n.driver.AwaitPartitions(ctx)
	}
}

// stepDownIfDiskFails runs until ctx ends. If this node stands in although its disk fails, it makes way for a
// stopping node whose disk works. It tries that only once, because no owner serves while it waits for a successor.
func (n *Node) stepDownIfDiskFails(ctx context.Context) {
	if n.disk == nil {
		return
	}
	select {
	case <-n.disk.Stopping():
	case <-ctx.Done():
		return
	}
	for !n.disk.Failing() || !anySucceeded(n.flushOthers(ctx, n.driver.StandsInFor(), diskTestTime)) {
		if timing.Sleep(ctx, diskWatchInterval) != nil {
			return
		}
	}
	n.cfg.Logger.Warn("this node cannot write counters to disk; handing them to another node that is shutting down")
	n.driver.StepDown()
}

func anySucceeded(results map[membership.NodeID]error) bool {
	for _, err := range results {
		if err == nil {
			return true
		}
	}
	return false
}
