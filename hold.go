package ringlimit

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Hold is what a request has taken of its limits while it runs; see [Node.Reserve].
type Hold = limit.Hold

// Reserve is Check for a request that takes a slot of concurrency limits, or whose cost is known only afterwards.
// Each limit holds req.Cost, or else a guess, until the Hold is settled with the true cost. Rules with
// count: requests are charged 1 at once.
//
//	hold, verdict, err := node.Reserve(ctx, ringlimit.Request{Key: "cust_42", Cost: 4200})
//	defer hold.Settle(0) // the first call counts
//	…
//	hold.Settle(812)
//
// The Hold is nil if the request is refused, or nothing is held; it may be settled all the same. It needs no
// renewal, and ends with this process at the latest. See docs/holds.md.
func (n *Node) Reserve(ctx context.Context, req Request) (*Hold, Verdict, error) {
	return n.node.Reserve(ctx, req)
}

// Keep returns an id for a hold, for a caller in another process. If that neither settles nor renews it within
// ttl, the hold is settled with [limit.AsHeld].
func (n *Node) Keep(h *Hold, ttl time.Duration) (id string) { return n.node.Keep(h, ttl) }

// Settle settles the hold with that id, at whichever node keeps it. A second call within 10 seconds does nothing.
// The error is [limit.ErrNoHold], or says that the node could not be asked; then the call may be repeated.
func (n *Node) Settle(ctx context.Context, id string, cost int64) error {
	return n.node.Settle(ctx, id, cost)
}

// Renew has the holds with these ids kept for ttl from now, which is at most [limit.MaxHoldTTL]. It returns those
// that have ended.
func (n *Node) Renew(ctx context.Context, ids []string, ttl time.Duration) (unknown []string, err error) {
	return n.node.Renew(ctx, ids, ttl)
}
