package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/node/joining"
)

// ErrServing is found in the error of Begin if a member serves already.
var ErrServing = errors.New("is already serving, and waiting nodes will join it")

// Begin makes a waiting node serve with the nodes that are here. Clients get back what they had used of
// the counters on the missing nodes. Begin returns when the node serves. If ctx ends first, the error says
// what the node waits for. During a split wait, Begin ends that wait.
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
	if n.cfg.Forwarder {
		return joining.ErrNobodyOwns
	}
	err := n.Serving()
	if err == nil { // the members show that a moment later
		return fmt.Errorf("%s %w", n.id(), ErrServing)
	}
	if errors.Is(err, ErrPartitioned) {
		return err
	}
	n.joiner.Begin()
	again := time.NewTicker(pollEvery)
	defer again.Stop()
	for n.joiner.Progress().State != joining.Serving {
		select {
		case <-again.C:
			if n.life.State().Leaving() {
				return forward.ErrLeft
			}
		case <-ctx.Done():
			return fmt.Errorf("not yet: %s", n.joiner.Progress().Reason)
		}
	}
	return nil
}

// Serving returns nil while the node serves: it has the counters that it owns, and knows the owners of
// the others. Otherwise the error says what the node waits for.
func (n *Node) Serving() error {
	switch is := n.joiner.Progress(); {
	case n.life.State().Leaving():
		return errors.New("draining")
	case is.State == joining.Serving:
		return n.faults.Serving()
	case is.State == joining.KeptOut:
		return keptOutError(is.Reason)
	case is.State == joining.Sharing:
		return fmt.Errorf("sharing: 1/%d of each limit until members are found: %s", n.sharers.Count(), is.Reason)
	default:
		return errors.New(is.Reason)
	}
}

// Ready returns nil while the node serves, and while it allows its share of each limit because no other
// node can be expected soon. The node also stays ready during a split wait.
func (n *Node) Ready() error {
	if n.shares() {
		return nil
	}
	err := n.Serving()
	if errors.Is(err, ErrPartitioned) {
		return n.faults.Ready()
	}
	return err
}

// shares reports whether the node is ready although it does not serve. A node whose rules are damaged is not,
// because it does not know the bans.
func (n *Node) shares() bool {
	return n.joiner.Progress().State == joining.Sharing && !n.life.State().Leaving() && !n.rules.Damaged()
}

// ErrKeptOut is found in the error of Ready and Serving while a cluster that may be serving refuses the node.
var ErrKeptOut = errors.New("kept out of the cluster")

// keptOutError is ErrKeptOut with the reason as its text.
type keptOutError string

func (e keptOutError) Error() string { return string(e) }

func (keptOutError) Is(target error) bool { return target == ErrKeptOut }
