package node

import (
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/owner"
)

// Drain gives every counter of this node to the node that is to own it next. It returns when
// the others have all of them, when there is no other node, or when ctx ends. Until it leaves,
// the node stands in whenever no other owner serves.
func (n *Node) Drain(ctx context.Context) error {
	if !n.life.Drain() {
		return forward.ErrLeft
	}
	n.openRequests.End()
	n.joiner.Stop() // a node that still looks for members would begin to serve while it drains
	n.cluster.AdoptSeedToLeave()
	defer n.cluster.AbandonMerge() // the node needs owners for its last settles and reports
	if n.disk != nil {
		n.disk.PrepareStop(ctx)
	}
	return n.driver.Drain(ctx)
}

const (
	// takeOverTime is how long a stand-in waits in Leave for the counters of the other nodes.
	takeOverTime = 10 * time.Second
	// outlastTime is how long it then waits for the other nodes that stop.
	outlastTime = 5 * time.Second
	// lastMoment is the time that a stand-in has for that wait, and then for the hand-over, even
	// if the context has ended.
	lastMoment = time.Second
)

// drainForGood is Drain for a node that is about to leave. A stand-in first waits for the other
// nodes that stop. If they take too long, it hands its counters to one of them.
func (n *Node) drainForGood(ctx context.Context) error {
	err := n.Drain(ctx)
	if err != nil {
		n.driver.Outlast(ctx) // returns at once, since ctx has ended
		return err
	}
	acquiring, cancel := context.WithTimeout(ctx, takeOverTime)
	defer cancel()
	n.driver.AwaitPartitions(acquiring) // the others cannot leave before, so this is not part of outlastTime
	n.relieveFailingDisks(acquiring)
	err = n.drainToSpare(ctx) // before Outlast, after which a stand-in yields to nobody
	if err == nil {
		err = n.drainToSuccessor(ctx)
	}
	if err != nil {
		n.driver.Outlast(ctx)
		return err
	}
	waiting, cancel := atLeast(ctx, lastMoment)
	defer cancel()
	waiting, cancel = context.WithTimeout(waiting, outlastTime)
	defer cancel()
	if n.driver.Outlast(waiting) {
		return nil
	}
	handingOver, cancel := atLeast(ctx, lastMoment)
	defer cancel()
	if !n.driver.Resign(handingOver) {
		return nil // the counters go to the disk
	}
	return n.driver.Drain(handingOver)
}

// leaveTime is how long a node that has no counters left takes to tell the others that it
// leaves, and to finish what it was asked. Counters that are left have as long to get to the
// disk, even if there was no time left for them.
const leaveTime = roster.LeaveTime

// Leave drains the node, hands off its holds, tells the cluster that it leaves, lets the checks of its peers finish,
// writes the counters that nobody has taken over to the disk, and returns when every goroutine
// of the node has ended. The error says what was lost. Later calls return what the first one
// returned.
func (n *Node) Leave(ctx context.Context) error {
	defer logqueue.Flush(n.cfg.Logger)
	return n.life.Leave(func() error { return n.shutDown(ctx) })
}

// shutDown does the work of Leave.
func (n *Node) shutDown(ctx context.Context) error {
	n.gatherer.Aliases.Flush(ctx, n.aliasTable()) // if all nodes stop, no owner may be left after the drain
	drainErr := n.drainForGood(ctx)
	n.warnOfDiscardedCounters()
	served := n.joiner.Progress().State == joining.Serving
	handedOver := drainErr == nil && served && n.table.Stats().Holding == 0 && n.driver.HasOwner() && n.driver.Stats().Acquiring == 0
	if served && n.me().Owner {
		n.awaitOthersDisks(ctx) // after a failed drain too, since some partitions may have gone
	}
	if handedOver && !n.files.SeesStandIn() {
		if err := n.files.RecordDeparture(); err != nil {
			n.cfg.Logger.Warn("cannot write the member list; after a restart, this node may wait for members that have left", "error", err)
		}
	}
	n.Fail(forward.ErrLeft) // nobody would report what on_failure allowed from here on
	n.gatherer.Aliases.Flush(ctx, n.aliasTable())
	n.router.AwaitAnswers()
	n.holds.Leave(context.WithoutCancel(ctx)) // the drain may have used up ctx
	n.historyKeeper.HandOff(context.WithoutCancel(ctx))
	n.stopFollowing(ctx)

	writing, cancel := atLeast(ctx, leaveTime)
	defer cancel()
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTime)
	defer cancel()
	n.driver.Depart()
	if err := n.roster.Gossip().Leave(ending); err != nil { // when a whole cluster stops, nobody may be left to hear it
		n.cfg.Logger.Info("no member acknowledged that this node is leaving; any remaining members will detect it by probing", "error", err)
	}
	n.life.Stop(ending)

	diskErr := n.finishDisk(writing)
	if diskErr != nil && handedOver {
		n.cfg.Logger.Warn("the latest counters were not written to disk, but other nodes have them", "error", diskErr)
		diskErr = nil
	}
	closeErr := n.close(ending)
	return errors.Join(drainErr, diskErr, closeErr)
}

// atLeast is ctx with at least that time left.
func atLeast(ctx context.Context, left time.Duration) (context.Context, context.CancelFunc) {
	if end, ends := ctx.Deadline(); ctx.Err() == nil && (!ends || time.Until(end) >= left) {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(context.WithoutCancel(ctx), left)
}

// endRequests refuses new requests, and gives back the node's leases.
func (n *Node) endRequests(ctx context.Context) {
	n.holds.Envoy.Close()
	n.Fail(forward.ErrLeft)
	n.router.End(ctx)
}

// releasePartitions keeps the table from deciding. A check that nobody waits for any more may still be
// on its way to the table.
func (n *Node) releasePartitions() {
	for p := range n.cfg.Ring.Partitions {
		if n.table.Phase(p) == owner.Holding {
			n.table.SetPhase(p, owner.Released)
		}
	}
}

// close ends all parts that Start has opened. It hands off nothing, and does not tell the cluster.
func (n *Node) close(ctx context.Context) error { return n.life.Close(ctx) }

// ErrLeft is the error of a call to a node that has left.
var ErrLeft error = forward.ErrLeft
