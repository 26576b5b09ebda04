package holds

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	// settleTime is how long a node that leaves waits for the answers to its Settles. Each Settle is repeated
	// twice in that time.
	settleTime = 1500 * time.Millisecond
	// adoptTime is how long another node has to adopt holds, plus adoptTimePerHold for each of them.
	adoptTime        = time.Second
	adoptTimePerHold = 50 * time.Microsecond
	// adoptAttempts is how many attempts to hand off holds may fail, not counting the nodes that decline.
	adoptAttempts = 3
	adoptPause    = 100 * time.Millisecond
	// handOffTime bounds all attempts together, so that a node with very many holds still stops in time.
	handOffTime = 6 * time.Second
)

// leave stops adopting holds, and makes all requesters leave.
func (k *Keeper) leave(ctx context.Context) {
	k.mu.Lock()
	k.leaving = true
	k.mu.Unlock()
	var leaving sync.WaitGroup
	for _, h := range k.requesters.all() {
		leaving.Go(func() { h.leave(ctx) })
	}
	leaving.Wait()
}

// leave settles the holds that have no id, and hands off the others. It settles those too if no node adopts them.
func (h *Requester) leave(ctx context.Context) {
	h.kept.close()
	h.registry.SettleAll()
	h.awaitSettles(ctx)
	adopter := h.handOff(ctx, h.Freeze())
	if adopter != "" {
		h.kept.handedOff(adopter)
		return
	}
	left := h.kept.end()
	for _, held := range left {
		held.Settle(limit.AsHeld)
	}
	if len(left) > 0 {
		h.awaitSettles(ctx)
	}
	unacknowledged := h.registry.Unacknowledged()
	if unacknowledged > 0 {
		h.cfg.Logger.Warn("this node is leaving, and no owner has accepted the cost of some holds or of some requests that on_failure allowed", "holds", unacknowledged)
	}
}

// Freeze returns what another node has to take over: the kept holds, and the costs that are still on their way.
// Settles and renewals of the kept holds wait from now on, until the requester has left.
func (h *Requester) Freeze() *hold.Handoff {
	now := h.cfg.Now()
	movable := h.kept.freeze(now)
	return &hold.Handoff{Requester: h.id, Run: h.kept.run, Holds: append(movable, h.registry.ExportCosts(now)...)}
}

// awaitSettles waits up to settleTime for the owners to acknowledge all Settles. It gives up if there is no owner.
func (h *Requester) awaitSettles(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	for h.registry.Unacknowledged() > 0 && h.cfg.Driver.HasOwner() {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// handOff returns the node that has adopted the holds, or "" if there are no holds or no node has adopted them.
func (h *Requester) handOff(ctx context.Context, handoff *hold.Handoff) membership.NodeID {
	if len(handoff.Holds) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, handOffTime)
	defer cancel()
	// Owners take the sender of the latest report for the node that has the holds, so the reports must end first.
	h.reporter.stop()
	var declined []membership.NodeID
	for failures := 0; failures < adoptAttempts && ctx.Err() == nil; {
		candidates := h.adopters(declined)
		if len(candidates) == 0 {
			break
		}
		// The requester's id is random, so the holds of different nodes spread over the cluster.
		adopter := candidates[(h.id+uint64(failures))%uint64(len(candidates))]
		err := h.offer(ctx, adopter, handoff)
		switch {
		case err == nil:
			h.cfg.Logger.Info("another node keeps the holds of this node's callers from now on", "node", string(adopter))
			return adopter
		case errors.Is(err, peerrpc.ErrNotKeeping):
			declined = append(declined, adopter)
		default:
			h.cfg.Logger.Debug("cannot hand off holds", "node", string(adopter), "error", err)
			failures++
			<-time.After(adoptPause)
		}
	}
	if slices.ContainsFunc(handoff.Holds, func(k hold.Kept) bool { return !k.Settled }) {
		h.cfg.Logger.Info("no other node can keep the holds of this node's callers; they end, and cost what they hold")
	}
	return ""
}

func (h *Requester) offer(ctx context.Context, to membership.NodeID, handoff *hold.Handoff) error {
	ctx, cancel := context.WithTimeout(ctx, adoptTime+time.Duration(len(handoff.Holds))*adoptTimePerHold)
	defer cancel()
	return h.cfg.Peers.AdoptHolds(ctx, to, handoff)
}

// adopters returns the other owners that serve, except those that have declined. While all nodes stop, the only
// such owner is the stand-in.
func (h *Requester) adopters(declined []membership.NodeID) (all []membership.NodeID) {
	for _, m := range h.cfg.Driver.Records() {
		serves := m.Owner && m.State == membership.Serving && h.cfg.isAlive(m.ID)
		if serves && m.ID != h.cfg.self() && !slices.Contains(declined, m.ID) {
			all = append(all, m.ID)
		}
	}
	return all
}
