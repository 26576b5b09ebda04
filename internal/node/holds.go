package node

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/node/holds"
	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// newHolds returns the holds of a node whose pool, driver and router exist.
func (n *Node) newHolds(holders *holds.List) *holds.Service {
	return holds.New(holds.Config{
		Host:       holdHost{n},
		Driver:     n.driver,
		Router:     n.router,
		Peers:      n.pool,
		SplitWait:  max(n.cfg.SplitWait, 0),
		NoPeers:    n.cfg.NoPorts,
		Budget:     &n.recovery,
		Holders:    holders,
		Reports:    n.reports,
		Table:      n.table,
		Fallback:   n.fallback,
		Partitions: n.params.Partitions,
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
func (h holdHost) Members() []membership.Member { return h.node.faults.WithUnseen(h.node.Members()) }
func (h holdHost) HasJoined() bool              { return h.node.joiner.Progress().State == joining.Serving }
func (h holdHost) HasStopped() bool             { return h.node.life.State().Stopped() }

// Keep returns an id for a hold, and settles the hold with limit.AsHeld if nobody renews or settles it within ttl.
func (n *Node) Keep(h *limit.Hold, ttl time.Duration) (id string) { return n.holds.Keeper.Keep(h, ttl) }

// Settle settles the hold with that id, at whichever node keeps it, and waits until the owners of its counters
// have the cost. A negative cost is limit.AsHeld.
func (n *Node) Settle(ctx context.Context, id string, cost int64) error {
	return n.holds.Settle(ctx, id, cost)
}

// Renew keeps the holds with these ids for ttl from now, and returns the ids of those that have ended.
func (n *Node) Renew(ctx context.Context, ids []string, ttl time.Duration) (unknown []string, err error) {
	return n.holds.Renew(ctx, ids, ttl)
}
