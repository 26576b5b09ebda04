package holds

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// A Keeper keeps holds by id for callers in other processes: the holds that this node has made, and those that
// it has adopted from nodes that left. It implements peerrpc.Keeper.
type Keeper struct {
	cfg        *Config
	owner      *Owner
	own        *Requester
	requesters *List // own, and the adopted requesters

	mu        sync.Mutex   // held to change requesters
	leaving   bool         // the node is handing off its holds, and adopts no more
	abandoned []*Requester // were taken off the list, and have yet to be stopped
}

func newKeeper(cfg *Config, owner *Owner, own *Requester) *Keeper {
	cfg.Requesters.add(own)
	return &Keeper{cfg: cfg, owner: owner, own: own, requesters: cfg.Requesters}
}

// Keep returns an id for a hold, and settles the hold with limit.AsHeld if nobody renews or settles it within ttl.
func (k *Keeper) Keep(h *limit.Hold, ttl time.Duration) (id string) {
	node := string(k.cfg.self())
	if h == nil {
		return node + nothingHeld
	}
	id = newID(node, k.own.kept.run)
	if !k.own.kept.add(id, &keptHold{hold: h}, min(ttl, requests.MaxHoldTTL)) {
		h.Settle(limit.AsHeld)
	}
	return id
}

// confirmTime is how long a settle waits for the owners. It is shorter than updateTime, so that a node that
// has passed the settle on learns why it failed.
const confirmTime = 800 * time.Millisecond

// UpdateHolds settles or renews the holds that this node keeps. It does not ask other nodes.
func (k *Keeper) UpdateHolds(ctx context.Context, u peerrpc.HoldUpdate) (out peerrpc.HoldOutcome) {
	ctx, cancel := context.WithTimeout(ctx, confirmTime)
	defer cancel()
	for _, id := range u.IDs {
		switch err := k.update(ctx, id, u); {
		case errors.Is(err, requests.ErrNoHold):
			out.Ended = append(out.Ended, id)
		case errors.Is(err, errElsewhere):
			out.Elsewhere = append(out.Elsewhere, id)
		case err != nil || k.cfg.Host.HasStopped(): // a node that has stopped drops its Settles
			out.Unconfirmed = true
		}
	}
	return out
}

func (k *Keeper) update(ctx context.Context, id string, u peerrpc.HoldUpdate) error {
	if strings.HasSuffix(id, nothingHeld) {
		return nil
	}
	_, run, _ := parseID(id)
	h := k.requesters.ofRun(run)
	switch {
	case h == nil:
		return errElsewhere
	case u.TTL > 0:
		return h.kept.renew(ctx, id, u.TTL)
	}
	return h.kept.settle(ctx, id, u.Cost, u.Confirm)
}

// FindHolds returns the runs whose holds this node keeps or has handed off, and the node that has each.
func (k *Keeper) FindHolds() map[string]membership.NodeID {
	runs := map[string]membership.NodeID{}
	for _, h := range k.requesters.all() {
		runs[h.kept.run] = cmp.Or(h.kept.adoptedBy(), k.cfg.self())
	}
	return runs
}

// stop stops all requesters.
func (k *Keeper) stop() {
	for _, h := range k.requesters.all() {
		h.stop()
	}
	k.stopAbandoned()
}
