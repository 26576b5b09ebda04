package node

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/hold"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// holds is a node's part in holds: as a holder of running requests, and as an owner of their counters. It
// implements peerrpc.Holds, peerrpc.Keeper and transfer.Registry.
type holds struct {
	node    *Node
	own     *holder       // of the requests that this node admits
	holders *hold.Holders // of the counters that this node owns
	keepers *keepers

	mu        sync.Mutex                // held to change list
	list      atomic.Pointer[[]*holder] // own, and those that were adopted; the slice is never changed
	closing   bool                      // the node is handing off its holds, and adopts no more
	abandoned []*holder                 // were taken off the list, and have yet to be stopped
}

func newHolds(n *Node) *holds {
	h := &holds{
		node:    n,
		own:     newHolder(n, rand.Uint64(), newRunTag(), hold.NewRegistry),
		holders: hold.NewHolders(n.table),
		keepers: newKeepers(n),
	}
	h.list.Store(&[]*holder{h.own})
	return h
}

// all returns the node's holders. The caller must not change the slice.
func (h *holds) all() []*holder { return *h.list.Load() }

// locate says where a counter lies.
func (n *Node) locate(counter []byte) (owner.ID, int) {
	id := n.place.ID(counter)
	return id, n.nobody.Partition(id.Hi)
}

// Len returns the number of holds of counters that this node has as a holder.
func (h *holds) Len() (n int) {
	for _, by := range h.all() {
		n += by.registry.Len()
	}
	return n
}

// Has implements transfer.Registry.
func (h *holds) Has(partition int) bool {
	return slices.ContainsFunc(h.all(), func(by *holder) bool { return by.registry.Has(partition) })
}

// In implements transfer.Registry.
func (h *holds) In(partition int, now int64) (held []owner.Hold) {
	for _, by := range h.all() {
		held = append(held, by.registry.In(partition, now)...)
	}
	return held
}

// relocate moves all holds to the partitions that their counters have after a change of the seed.
func (h *holds) relocate() {
	for _, by := range h.all() {
		by.registry.Relocate()
	}
}

// run repeats Settles, reports, and tends the holds of this node's counters, until ctx ends.
func (h *holds) run(ctx context.Context) {
	h.own.start()
	timer := time.NewTimer(wait.UntilMultiple(time.Now(), hold.TendEvery))
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			h.tend(h.node.clock.Now())
			timer.Reset(wait.UntilMultiple(time.Now(), hold.TendEvery))
		case <-ctx.Done():
			for _, by := range h.all() {
				by.stop()
			}
			h.stopAbandoned()
			return
		}
	}
}

func (h *holds) tend(now int64) {
	h.stopAbandoned()
	for _, by := range h.all() {
		if by != h.own && by.registry.Len() == 0 && by.kept.isEmpty() {
			h.retire(by)
			continue
		}
		by.repeat(now)
		by.report(now)
	}
	h.holders.Tend(now, h.node.driver.Life)
	h.tendFallback(now)
}

// retire removes an adopted holder whose holds have all ended.
func (h *holds) retire(by *holder) {
	h.mu.Lock()
	h.unlist(by)
	h.mu.Unlock()
	by.stop()
}

// unlist takes a holder off the list. The caller holds h.mu.
func (h *holds) unlist(by *holder) {
	rest := slices.DeleteFunc(slices.Clone(h.all()), func(other *holder) bool { return other == by })
	h.list.Store(&rest)
}

// stopAbandoned runs in the goroutine of run, because a holder must not be stopped while it is being tended.
func (h *holds) stopAbandoned() {
	h.mu.Lock()
	abandoned := h.abandoned
	h.abandoned = nil
	h.mu.Unlock()
	for _, by := range abandoned {
		by.stop()
		by.registry.Discard()
	}
}

// tendFallback does for the counters of on_failure what reports do for the others. Their only holder is this node.
func (h *holds) tendFallback(now int64) {
	h.node.fallback.TendHolds(now, func(uint64) (int64, time.Duration) { return now, time.Hour })
	h.node.fallback.CompareHolds(now, h.own.id, nil)
}

// Reported implements peerrpc.Holds.
func (h *holds) Reported(from membership.NodeID, boot membership.BootID, r *hold.Report) []int {
	return h.holders.Receive(h.node.clock.Now(), from, boot, r)
}

// Holding implements peerrpc.Holds.
func (h *holds) Holding(counter []byte) []hold.Share {
	id, partition := h.node.locate(counter)
	return h.holders.Shares(h.node.clock.Now(), partition, id)
}

// sharesOf asks the owner of a counter which nodes hold some of it. It returns none if that cannot be asked.
func (h *holds) sharesOf(ctx context.Context, at membership.NodeID, counter []byte) []hold.Share {
	if at == h.node.id() {
		return h.Holding(counter)
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	shares, _ := h.node.pool.Holding(ctx, at, counter)
	return shares
}
