package nodeapi

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// Hold is the quota that a running request has reserved; see [Node.Reserve].
type Hold = limit.Hold

// Reserve is like [Node.Check], for a request that occupies a slot of a concurrency limit or whose
// cost is known only afterwards. Each limit holds req.Cost, or an estimate if req.Cost is zero, until
// you settle the Hold with the actual cost. Rules with count: requests are charged 1 immediately.
//
//	hold, verdict, err := node.Reserve(ctx, ringlimit.Request{Key: "cust_42", Cost: 4200})
//	defer hold.Settle(0) // only the first call has an effect
//	…
//	hold.Settle(812)
//
// The Hold is nil if the request is denied or holds nothing. It is safe to settle a nil Hold. A Hold
// needs no renewal, and ends at the latest when this process exits. See docs/reference/holds.md.
func (n *Node) Reserve(ctx context.Context, req Request) (*Hold, Verdict, error) {
	return n.node.Reserve(ctx, req)
}

// Keep returns an id with which a caller in another process can settle or renew the hold. If the
// caller does neither within ttl, the hold is settled with [limit.AsHeld]. When this node leaves, another
// node takes over the hold, and the id remains valid.
func (n *Node) Keep(h *Hold, ttl time.Duration) (id string) { return n.node.Keep(h, ttl) }

// Settle settles the hold with the given id, on whichever node keeps it. It returns when the cost is
// stored as durably as the rules require. A second call within 10 seconds does nothing. The error is
// [limit.ErrNoHold], or reports that a node did not answer. In the second case it is safe to retry.
func (n *Node) Settle(ctx context.Context, id string, cost int64) error {
	return n.node.Settle(ctx, id, cost)
}

// Renew extends the holds with the given ids until ttl from now. The maximum ttl is
// [limit.MaxHoldTTL]. Renew returns the ids of the holds that have already ended.
func (n *Node) Renew(ctx context.Context, ids []string, ttl time.Duration) (unknown []string, err error) {
	return n.node.Renew(ctx, ids, ttl)
}
