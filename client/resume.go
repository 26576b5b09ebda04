package client

import (
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

const (
	// claimWithin is after how many ticks a ticket is taken to have come too late for its caller.
	claimWithin = int(2 * time.Second / tick)
	// releaseWithin is after how many a node has ended the holds of a lost session by itself.
	releaseWithin = int(6 * time.Second / tick)
	// settleWithin is for how many the client looks for a node that takes the cost of a hold.
	settleWithin = int(time.Minute / tick)
	// maxResuming bounds the holds that move at once, so that checks still find room.
	maxResuming = 4096
)

// tend sends what is due: signs of life, settles that have failed, and the holds of lost
// sessions to other nodes. It says whether there are tickets.
func (hs *holds) tend(ticked bool) (more bool) {
	var due []settle
	lost := 0
	hs.mu.Lock()
	for _, n := range hs.client.nodes {
		if s := n.session.Load(); ticked && s != nil && s.tick() {
			due = append(due, settle{to: n})
		}
	}
	for _, t := range hs.tickets {
		if ticked && hs.age(t) {
			lost++
		}
		if hs.tickets[t.number] == nil {
			continue
		}
		if t.hold != nil && t.session.lost() {
			hs.move(t)
		}
		if s := hs.settleOf(t); s.to != nil {
			due = append(due, s)
		}
	}
	more = len(hs.tickets) > 0
	hs.ticking = more
	hs.mu.Unlock()
	for _, s := range due {
		hs.send(s)
	}
	if lost > 0 {
		hs.client.cfg.Logger.Warn("could not settle some holds with any node for a minute; their cost may not be counted", "holds", lost)
	}
	return more
}

// age gives up what is too old, and says whether a cost is lost by that. While its session
// stands a ticket is never given up: the node would keep the hold for ever. hs.mu is held.
func (hs *holds) age(t *ticket) (lost bool) {
	switch t.age++; {
	case !t.claimed && t.age > claimWithin:
		hs.take(t.number)
	case !t.ending() || !t.session.over.Load():
	case t.hold == nil && t.age > releaseWithin, t.age > settleWithin:
		hs.remove(t)
		return t.hold != nil
	}
	return false
}

// move begins to take the hold of a lost session to another node, if there is one. hs.mu is held.
func (hs *holds) move(t *ticket) {
	h, c := t.hold, hs.client
	switch {
	case h.moving || hs.resuming == maxResuming:
		return
	case t.sending && !t.session.silent(): // a node that leaves still answers, and a broken stream fails the call
		return
	case h.settled && h.cost == 0: // no node has to be told that
		t.hold, h.ticket = nil, nil
		return
	}
	to := hs.holders.of(h.resume.Key)
	if to == nil || !to.takesHolds() {
		if to = c.holderBesides(func(n *node) bool { return n.number.Load() == h.owner }); to == nil {
			return
		}
		hs.holders.set(h.resume.Key, to)
	}
	h.moving = true
	hs.resuming++
	others := h.others
	c.wg.Go(func() { hs.resumeAt(to, h, others) })
}

// resumeAt has a node take a hold. Only then the old one is released, so that its slots are
// never free. After a failure it is tried again at the next tick.
func (hs *holds) resumeAt(n *node, h *hold, others []limit.Request) {
	var v limit.Verdict
	ctx, number := hs.client.ctx, hs.nextNumber()
	rest, err := hs.client.resumeAll(ctx, others)
	if err == nil {
		err = n.ask(ctx, &h.resume, kind{hold: number}, hs.client.deadline(ctx), &v)
	}
	_, invalid := errors.AsType[*limit.InputError](err) // by rules that have changed

	hs.mu.Lock()
	old, next := h.ticket, hs.take(number)
	done := next != nil || invalid || err == nil && v.Allowed
	restCost := int64(0)
	if done && old != nil { // else the old node has answered the settle meanwhile, and next is released
		if h.settled {
			restCost = h.cost
		} else if rest != nil {
			h.movedRest, rest = rest, nil
		}
		h.others = nil
		old.hold, old.age, h.ticket = nil, 0, next
		if next != nil {
			next.hold, h.owner = h, v.Owner
			hs.client.learnHolder(h.resume.Key, next)
		}
	}
	h.moving = false
	if hs.resuming--; done && hs.resuming == 0 {
		hs.wake() // more may wait
	}
	release, settle := hs.settleOf(old), hs.settleOf(next)
	hs.mu.Unlock()
	hs.send(release)
	hs.send(settle)
	rest.Settle(restCost)
}

// resumeAll has nodes hold what requests that are already running have held elsewhere. It holds nothing after an error.
func (c *Client) resumeAll(ctx context.Context, reqs []limit.Request) (*limit.Hold, error) {
	var all limit.Holds
	for _, req := range reqs {
		v, err := all.Collect(c.reserve(ctx, req))
		if _, invalid := errors.AsType[*limit.InputError](err); invalid { // by rules that have changed
			continue
		}
		if err == nil && !v.Allowed {
			err = errNotResumed
		}
		if err != nil {
			all.Hold().Settle(0)
			return nil, err
		}
	}
	return all.Hold(), nil
}
