package ringlimit

import (
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/validate"
)

// These are special values of Config.SplitWait.
const (
	// DefaultSplitWait is 60 seconds.
	DefaultSplitWait = node.DefaultSplitWait
	// NoSplitWait makes nodes take over from silent members at once. Each side of a network partition
	// may then allow the whole of every limit.
	NoSplitWait = node.NoSplitWait
)

// ErrPartitioned is wrapped by the error of [Node.Serving] if the node has joined its cluster, but is
// cut off, is waiting for silent members, or has withdrawn because of a broken link.
var ErrPartitioned = node.ErrPartitioned

func validSplitWait(check validate.Checker, wait time.Duration) error {
	switch {
	case wait == NoSplitWait:
		return nil
	case wait < 0:
		return wrongIf("split-wait", fmt.Errorf("is %v; to turn the wait off, use NoSplitWait", wait))
	}
	return wrongIf("split-wait", check.SplitWait(wait))
}
