package transfer

import (
	"fmt"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// NotMine is the answer of a node that does not hold the counter. The check was
// not counted. If the node names itself as the Hint, the counter has no owner during the split wait, and the caller
// should not search for one.
type NotMine struct {
	Hint membership.NodeID // who may hold the counter, as the answerer sees it; empty when it knows of nobody
	Ring uint64            // the fingerprint of the answerer's ring
}

// Is makes a NotMine an owner.ErrNotHolder, of another node.
func (e *NotMine) Is(target error) bool { return target == owner.ErrNotHolder }

func (e *NotMine) Error() string {
	if e.Hint == "" {
		return fmt.Sprintf("the node does not hold the counter; its ring is %016x", e.Ring)
	}
	return fmt.Sprintf("the node does not hold the counter; according to its ring %016x, %q does", e.Ring, e.Hint)
}
