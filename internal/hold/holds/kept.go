package holds

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// kept has the holds that one run of a node made for callers in other processes, by their ids.
type kept struct {
	run      string // the tag in the ids
	registry *hold.Registry
	now      func() int64
	ended    chan struct{}  // closed when this node keeps the holds no longer
	settling sync.WaitGroup // the calls of Hold.Settle that are under way

	mu      sync.Mutex
	holds   map[string]*keptHold
	state   keptState
	adopter membership.NodeID // the node that has adopted the holds, if any
}

type keptState uint8

const (
	keeping keptState = iota
	closed            // no hold is added
	frozen            // the holds are being handed off, and none may change
	gone              // the holds were handed off or settled
)

type keptHold struct {
	hold    *limit.Hold // nil once it is settled and nobody needs to wait for the owners
	settled bool
	timer   *time.Timer
	until   int64 // by the node's clock
}

// RememberSettled is how long the id of a settled hold is remembered, so that a repeated Settle succeeds.
const RememberSettled = 10 * time.Second

func newKept(run string, registry *hold.Registry, now func() int64) *kept {
	return &kept{run: run, registry: registry, now: now, ended: make(chan struct{}), holds: map[string]*keptHold{}}
}

// registered returns the holds of registries that make up h.
func registered(h *limit.Hold) (all []*hold.Hold) {
	for _, settler := range h.Settlers() {
		if one, ok := settler.(*hold.Hold); ok {
			all = append(all, one)
		}
	}
	return all
}

// add keeps a hold for ttl. It reports false if the node is leaving.
func (k *kept) add(id string, h *keptHold, ttl time.Duration) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.state != keeping {
		return false
	}
	for _, one := range registered(h.hold) {
		one.Keep()
	}
	h.until = k.now() + int64(ttl)
	h.timer = time.AfterFunc(ttl, func() { k.expire(id) })
	k.holds[id] = h
	return true
}

func (k *kept) expire(id string) {
	k.mu.Lock()
	h := k.holds[id]
	if h == nil || k.state >= frozen || k.now() < h.until { // it may have been renewed just now
		k.mu.Unlock()
		return
	}
	delete(k.holds, id)
	k.settling.Add(1)
	defer k.settling.Done()
	k.mu.Unlock()
	h.hold.Settle(hold.Expired)
}

func (k *kept) keepFor(h *keptHold, d time.Duration) {
	h.until = k.now() + int64(d)
	h.timer.Reset(d)
}

// resetTimers makes up for a sleep of the machine, during which timers stand still.
func (k *kept) resetTimers() {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.now()
	for _, h := range k.holds {
		h.timer.Reset(time.Duration(h.until - now))
	}
}

func (k *kept) isEmpty() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.holds) == 0 && k.state == keeping
}

// errElsewhere means that this node does not keep the holds of that run, or has handed them off.
var errElsewhere = errors.New("another node may keep the hold")

// lock locks k once no hand-off is under way. After an error, k is not locked.
func (k *kept) lock(ctx context.Context) error {
	k.mu.Lock()
	if k.state == frozen {
		k.mu.Unlock()
		select {
		case <-k.ended:
		case <-ctx.Done():
			return ctx.Err()
		}
		k.mu.Lock()
	}
	if k.adopter != "" {
		k.mu.Unlock()
		return errElsewhere
	}
	return nil
}

// renew keeps a running hold for ttl from now. The error is requests.ErrNoHold, errElsewhere or the context's.
func (k *kept) renew(ctx context.Context, id string, ttl time.Duration) error {
	if err := k.lock(ctx); err != nil {
		return err
	}
	defer k.mu.Unlock()
	h := k.holds[id]
	if h == nil || h.settled {
		return requests.ErrNoHold
	}
	k.keepFor(h, min(ttl, requests.MaxHoldTTL))
	return nil
}

// settle settles a hold unless it is settled already. With confirm, it then waits until the owners of the
// counters have the cost. The errors are those of renew.
func (k *kept) settle(ctx context.Context, id string, cost int64, confirm bool) error {
	held, err := k.startSettling(ctx, id, cost, confirm)
	if err != nil || !confirm || held == nil {
		return err
	}
	for _, one := range registered(held) {
		err := one.Confirm(ctx)
		if errors.Is(err, hold.ErrLost) {
			return requests.ErrNoHold
		}
		if err != nil {
			return err
		}
	}
	k.confirmed(id)
	return nil
}

// startSettling returns the hold if its owners may not have the cost yet.
func (k *kept) startSettling(ctx context.Context, id string, cost int64, confirm bool) (*limit.Hold, error) {
	if err := k.lock(ctx); err != nil {
		return nil, err
	}
	h := k.holds[id]
	if h == nil {
		k.mu.Unlock()
		return nil, requests.ErrNoHold
	}
	held := h.hold
	if h.settled {
		k.mu.Unlock()
		return held, nil
	}
	h.settled = true
	if confirm {
		k.keepFor(h, owner.RepeatSettle+RememberSettled) // the caller may retry while the cost is being sent
	} else {
		h.hold = nil
		k.keepFor(h, RememberSettled)
	}
	k.settling.Add(1)
	defer k.settling.Done()
	k.mu.Unlock()
	held.Settle(cost)
	return held, nil
}

// confirmed frees a settled hold, and remembers only its id.
func (k *kept) confirmed(id string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if h := k.holds[id]; h != nil && k.state < frozen {
		h.hold = nil
		k.keepFor(h, RememberSettled)
	}
}

// close makes add refuse further holds.
func (k *kept) close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.state = max(k.state, closed)
}

// freeze stops all changes until end is called, and returns the holds that another node can adopt. It settles
// the holds that a program has wrapped in a limit.Requester of its own, because those cannot move.
func (k *kept) freeze(now int64) (movable []hold.Kept) {
	k.mu.Lock()
	k.state = max(k.state, frozen)
	holds := k.holds
	k.mu.Unlock()
	k.settling.Wait()
	for id, h := range holds {
		parts, ok := k.export(h.hold, now)
		if !ok {
			h.hold.Settle(limit.AsHeld)
			continue
		}
		movable = append(movable, hold.Kept{ID: id, TTL: time.Duration(h.until - now), Settled: h.settled, Parts: parts})
	}
	return movable
}

func (k *kept) export(h *limit.Hold, now int64) (all []hold.Part, ok bool) {
	for _, settler := range h.Settlers() {
		one, ok := settler.(*hold.Hold)
		if !ok {
			return nil, false
		}
		parts, ok := k.registry.Export(one, now)
		if !ok {
			return nil, false
		}
		all = append(all, parts...)
	}
	return all, true
}

// handedOff forgets all holds, which the adopter keeps from now on.
func (k *kept) handedOff(adopter membership.NodeID) {
	k.mu.Lock()
	k.adopter = adopter
	k.mu.Unlock()
	k.end()
}

// end forgets all ids, and returns their holds.
func (k *kept) end() (left []*limit.Hold) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.state == gone {
		return nil
	}
	for _, h := range k.holds {
		h.timer.Stop()
		left = append(left, h.hold)
	}
	k.holds = nil
	k.state = gone
	close(k.ended)
	return left
}

// adoptedBy returns the node that has adopted the holds, or "".
func (k *kept) adoptedBy() membership.NodeID {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.adopter
}
