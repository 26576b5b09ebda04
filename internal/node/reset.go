package node

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// forgetTime is how long a reset waits for the members, unless the deadline of checks is longer.
const forgetTime = 300 * time.Millisecond

// forgetEverywhere has all members forget their denials of the counters, also if the caller gives up. It
// returns the members that did not confirm it.
func (n *Node) forgetEverywhere(ctx context.Context, counters []algorithm.Charge) (unreached []string) {
	ids := each.Map(counters, func(c algorithm.Charge) owner.ID { return n.seed.ID(c.Counter) })
	n.forget(ids)

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(forgetTime, n.cfg.Deadline))
	defer cancel()
	others := n.roster.WithUnseen(n.others())
	errs := each.AtOnce(others, func(m membership.Member) error { return n.pool.Forget(ctx, m, ids) })
	for i, m := range others {
		if errs[i] != nil {
			unreached = append(unreached, string(m.Name()))
		}
	}
	return unreached
}

// forget drops what this node remembers of counters that were reset.
func (n *Node) forget(ids []owner.ID) {
	// The order matters while fallback counters are being read from disk or rehashed. ForgetReports records the
	// reset, which keeps out a counter that arrives later. The router then empties a counter that has arrived.
	n.holds.ForgetReports(ids)
	n.router.Forget(ids)
}
