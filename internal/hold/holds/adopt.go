package holds

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/hold"
)

// announceTime is how long an adopter waits for the owners to learn that it has the holds.
const announceTime = 300 * time.Millisecond

// AdoptHolds takes over the holds of a node that leaves. It reports false if this node is leaving too, or if
// ctx has ended.
func (k *Keeper) AdoptHolds(ctx context.Context, handoff *hold.Handoff) bool {
	h := k.adopt(handoff)
	if h == nil {
		return false
	}
	// An owner ends the holds of a node soon after that node is gone, so it has to hear of the adopter first.
	h.reporter.report(k.cfg.Now())
	announcing, cancel := context.WithTimeout(ctx, announceTime)
	defer cancel()
	h.reporter.await(announcing)
	if ctx.Err() != nil {
		k.abandon(h)
		return false
	}
	return true
}

// adopt returns the requester that has the holds from now on, or nil if this node is leaving.
func (k *Keeper) adopt(handoff *hold.Handoff) *Requester {
	k.mu.Lock()
	defer k.mu.Unlock()
	h := k.requesters.ofRun(handoff.Run)
	if h != nil { // the answer to an earlier attempt was lost
		if h == k.own || h.kept.adoptedBy() != "" { // the holds have come back, because their adopter leaves too
			return nil
		}
		h.offers++
		return h
	}
	if k.leaving {
		return nil
	}
	h = newAdoptedRequester(k.cfg, k.owner, handoff)
	h.offers = 1
	h.start()
	k.requesters.add(h)
	h.registry.Relocate()
	return h
}

// abandon undoes an adoption whose sender has stopped waiting, and turns to another node. A second copy of
// a hold would keep its slot after the first copy is settled, and would be charged again when it expires.
func (k *Keeper) abandon(h *Requester) {
	k.mu.Lock()
	defer k.mu.Unlock()
	h.offers--
	if h.offers == 0 && !k.leaving {
		k.requesters.remove(h)
		k.abandoned = append(k.abandoned, h)
	}
}

// retireRequesters stops the adopted requesters that were abandoned, or whose holds have all ended. It runs in the
// goroutine of Service.Run, because a requester must not be stopped while it is being tended.
func (k *Keeper) retireRequesters() {
	k.stopAbandoned()
	for _, h := range k.requesters.all() {
		if h == k.own || !h.isEmpty() {
			continue
		}
		k.mu.Lock()
		k.requesters.remove(h)
		k.mu.Unlock()
		h.stop()
	}
}

func (k *Keeper) stopAbandoned() {
	k.mu.Lock()
	abandoned := k.abandoned
	k.abandoned = nil
	k.mu.Unlock()
	for _, h := range abandoned {
		h.stop()
		h.registry.Discard()
	}
}
