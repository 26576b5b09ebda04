package nodeapi

import (
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/node/validate"
)

// These are special values of Config.SplitWait.
const (
	// DefaultSplitWait is 60 seconds.
	DefaultSplitWait = node.DefaultSplitWait
	// NoSplitWait makes nodes take over from silent members at once. Each side of a network partition
	// may then allow the whole of every limit.
	NoSplitWait = node.NoSplitWait
)

// Partitioned returns an error if the node has joined its cluster, but is now cut off, is in a split wait (see
// Config.SplitWait), or has withdrawn because of a broken link. All nodes may wait at once, so use Partitioned for
// monitoring, and not to route requests.
func (n *Node) Partitioned() error { return onlyNetworkFault(n.node.Serving()) }

// Withdrawn returns an error if the node has handed off its counters because of a broken link, while it still
// reaches other nodes. The node then uses on_failure for some checks that those nodes can decide exactly. Add
// Withdrawn to a readiness probe if you want requests to go to the other nodes.
func (n *Node) Withdrawn() error { return onlyNetworkFault(n.node.Ready()) }

func onlyNetworkFault(err error) error {
	if errors.Is(err, node.ErrPartitioned) {
		return err
	}
	return nil
}

func exceptNetworkFault(err error) error {
	if errors.Is(err, node.ErrPartitioned) {
		return nil
	}
	return err
}

func validSplitWait(check validate.Checker, wait time.Duration) error {
	switch {
	case wait == NoSplitWait:
		return nil
	case wait < 0:
		return wrongIf("split-wait", fmt.Errorf("is %v; to turn the wait off, use NoSplitWait", wait))
	}
	return wrongIf("split-wait", check.SplitWait(wait))
}
