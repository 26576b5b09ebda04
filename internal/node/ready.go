package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// ErrServing is found in the error of Begin if a member serves already.
var ErrServing = errors.New("is already serving, and waiting nodes will join it")

// Begin makes a node that is waiting for other nodes (see [Node.Serving]) start serving with the nodes
// that are present. Use it when some nodes of a cluster will never return. Usage that only the absent
// nodes recorded is lost, so clients can use that quota again. If Begin is called on two nodes that
// cannot reach each other, they form two clusters, and each cluster allows the whole of every limit
// until the two find each other.
//
// During a split wait (see Config.SplitWait), Begin ends the wait on all nodes that this node reaches.
//
// Begin returns when the node is serving. If ctx ends first, the error describes what the node is
// still waiting for, and the node starts serving as soon as it can.
func (n *Node) Begin(ctx context.Context) error {
	if !n.life.State().Stopped() && n.driver.EndWait() && n.driver.HasOwner() {
		n.driver.AwaitPartitions(ctx)
		return ctx.Err()
	}
	for _, m := range n.Members() {
		if m.Owns() {
			return fmt.Errorf("%s %w", m.ID, ErrServing)
		}
	}
	if n.cfg.lacksSecret {
		return keptOutError(joining.NoSecret)
	}
	if n.cfg.Forwarder {
		return joining.ErrNobodyOwns
	}
	err := n.whyNotServing()
	if err == nil { // the members show that a moment later
		return fmt.Errorf("%s %w", n.id(), ErrServing)
	}
	if errors.Is(err, roster.ErrPartitioned) {
		return err
	}
	n.joiner.Begin()
	for n.joiner.Progress().State != joining.Serving {
		if timing.Sleep(ctx, pollEvery) != nil {
			return fmt.Errorf("not yet: %s", n.joiner.Progress().Reason)
		}
		if n.life.State().Leaving() {
			return forward.ErrLeft
		}
	}
	return nil
}

// Serving returns nil once the node has joined a cluster and taken over the counters that it owns. Until then, the
// error says what the node waits for. Later network faults do not change the result; see [Node.Partitioned].
func (n *Node) Serving() error { return exceptNetworkFault(n.whyNotServing()) }

// Ready returns nil if requests may be sent to the node. It ignores network faults; see [Node.Withdrawn].
func (n *Node) Ready() error { return exceptNetworkFault(n.whyNotReady()) }

// Partitioned returns an error if the node has joined its cluster, but is now cut off, is in a split wait (see
// Config.SplitWait), or has withdrawn because of a broken link. All nodes may wait at once, so use Partitioned for
// monitoring, and not to route requests.
func (n *Node) Partitioned() error { return onlyNetworkFault(n.whyNotServing()) }

// Withdrawn returns an error if the node has handed off its counters because of a broken link, while it still
// reaches other nodes. The node then uses on_failure for some checks that those nodes can decide exactly. Add
// Withdrawn to a readiness probe if you want requests to go to the other nodes.
func (n *Node) Withdrawn() error { return onlyNetworkFault(n.whyNotReady()) }

func onlyNetworkFault(err error) error {
	if errors.Is(err, roster.ErrPartitioned) {
		return err
	}
	return nil
}

func exceptNetworkFault(err error) error {
	if errors.Is(err, roster.ErrPartitioned) {
		return nil
	}
	return err
}

// whyNotServing returns nil while the node serves: it has the counters that it owns, and knows the owners of
// the others. Otherwise the error says what the node waits for.
func (n *Node) whyNotServing() error {
	switch is := n.joiner.Progress(); {
	case n.life.State().Leaving():
		return errors.New("draining")
	case is.State == joining.Serving:
		return n.roster.Partitioned()
	case n.joiner.IsKeptOut():
		return keptOutError(is.Reason)
	case is.State == joining.Sharing:
		return fmt.Errorf("sharing: 1/%d of each limit until members are found: %s", n.sharers.Count(), is.Reason)
	default:
		return errors.New(is.Reason)
	}
}

// whyNotReady returns nil while the node serves, and while it allows its share of each limit because no other
// node can be expected soon. The node also stays ready during a split wait.
func (n *Node) whyNotReady() error {
	if n.shares() {
		return nil
	}
	err := n.whyNotServing()
	if errors.Is(err, roster.ErrPartitioned) {
		return n.roster.Withdrawn()
	}
	return err
}

// shares reports whether the node is ready although it does not serve. A node whose rules are damaged is not,
// because it does not know the bans.
func (n *Node) shares() bool {
	return n.joiner.Progress().State == joining.Sharing && !n.life.State().Leaving() && !n.rules.Damaged()
}

// ErrKeptOut is found in the error of Ready and Serving while a cluster that may be serving refuses the node, or
// if the node lacks the secret that it needs to join.
var ErrKeptOut = errors.New("kept out of the cluster")

// keptOutError is ErrKeptOut with the reason as its text.
type keptOutError string

func (e keptOutError) Error() string { return string(e) }

func (keptOutError) Is(target error) bool { return target == ErrKeptOut }
