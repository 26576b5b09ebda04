package node

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/hold/holds"
	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// newHolds returns the holds of a node whose pool, driver and router exist.
func (n *Node) newHolds(requesters *holds.List) *holds.Service {
	return holds.New(holds.Config{
		Host:       holdHost{n},
		Driver:     n.driver,
		Router:     n.router,
		Peers:      n.pool,
		SplitWait:  max(n.cfg.SplitWait, 0),
		NoPeers:    n.cfg.NoPorts,
		Budget:     &n.recovery,
		Requesters: requesters,
		Reports:    n.reports,
		Table:      n.table,
		Fallback:   n.fallback,
		Partitions: n.cfg.Ring.Partitions,
		Locate:     n.cluster.Locate,
		Partition:  n.nobody.Partition,
		Now:        n.clock.Now,
		Ended:      n.metrics.HoldEnded,
		Lost: func(count int) {
			n.metrics.SettlesLost(count)
			n.recorder.SettleLost()
		},
		RefundLost: n.countLostRefund,
		Logger:     n.cfg.Logger,
	})
}

func (n *Node) countLostRefund() { n.metrics.ForwardFailed(forward.LostRefund) }

// holdHost implements holds.Host.
type holdHost struct{ node *Node }

func (h holdHost) Self() membership.Member      { return h.node.me() }
func (h holdHost) Members() []membership.Member { return h.node.roster.WithUnseen(h.node.Members()) }
func (h holdHost) HasJoined() bool              { return h.node.joiner.Progress().State == joining.Serving }
func (h holdHost) HasStopped() bool             { return h.node.life.State().Stopped() }

// Keep returns an id with which a caller in another process can settle or renew the hold. If the
// caller does neither within ttl, the hold is settled with [limit.AsHeld]. When this node leaves, another
// node takes over the hold, and the id remains valid.
func (n *Node) Keep(h *limit.Hold, ttl time.Duration) (id string) { return n.holds.Keeper.Keep(h, ttl) }

// Settle settles the hold with the given id, on whichever node keeps it. It returns when the cost is
// stored as durably as the rules require. A second call within 10 seconds does nothing. The error is
// [requests.ErrNoHold], or reports that a node did not answer. In the second case it is safe to retry.
func (n *Node) Settle(ctx context.Context, id string, cost int64) error {
	return n.holds.Settle(ctx, id, cost)
}

// Renew extends the holds with the given ids until ttl from now. The maximum ttl is
// [requests.MaxHoldTTL]. Renew returns the ids of the holds that have already ended.
func (n *Node) Renew(ctx context.Context, ids []string, ttl time.Duration) (unknown []string, err error) {
	return n.holds.Renew(ctx, ids, ttl)
}
