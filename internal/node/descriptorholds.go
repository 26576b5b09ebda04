package node

import (
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules/descriptor"
)

// stepHolds are the holds of one request of Envoy, which may take several steps. It implements limit.Holder.
type stepHolds []*limit.Hold

func (all stepHolds) Settle(cost int64) {
	for _, h := range all {
		h.Settle(cost)
	}
}

// keepSteps returns the id of a request's holds, or ends them if it holds nothing after all.
func (n *Node) keepSteps(held stepHolds, longest time.Duration) (id string) {
	if longest == 0 {
		held.Settle(0)
		return ""
	}
	return n.Keep(new(limit.NewHold(held)), longest)
}

// settleForEnvoy waits for the nodes that keep the holds until ctx ends, and then goes on in the background:
// Envoy reports the end of a request only once.
func (n *Node) settleForEnvoy(ctx context.Context, all []descriptor.Settlement) {
	done := make(chan struct{}, len(all))
	for _, s := range all {
		go func() {
			n.settlePatiently(context.WithoutCancel(ctx), s)
			done <- struct{}{}
		}()
	}
	for range all {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}

// The node that keeps a hold is asked this often, at these intervals. After that `longest` ends the hold.
const (
	settleAttempts = 4
	settlePause    = 500 * time.Millisecond
)

// settlePatiently takes an unknown id for settled: it has ended, or a client has made it up.
func (n *Node) settlePatiently(ctx context.Context, s descriptor.Settlement) {
	for attempt := 1; !n.gone.Load(); attempt++ {
		err := n.Settle(ctx, s.ID, s.Cost)
		if err == nil || errors.Is(err, limit.ErrNoHold) {
			return
		}
		if attempt == settleAttempts {
			n.cfg.Logger.Debug("the end of a request of Envoy has not reached its hold", "error", err)
			return
		}
		time.Sleep(settlePause)
	}
}
