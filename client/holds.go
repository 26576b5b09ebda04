package client

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// holds has all that nodes hold for a client.
type holds struct {
	client    *Client
	holders   *homes // where the holds of each key go
	numbers   atomic.Uint64
	unclaimed atomic.Int64  // tickets; while there are none, Reserve takes no lock
	answers   *batch.Inbox  // to settles
	woken     chan struct{} // capacity 1
	strays    sync.Map      // of *stray, by key

	mu       sync.Mutex
	tickets  map[uint64]*ticket // by number
	ticking  bool
	resuming int
	closing  bool
}

// hold is what a caller has. It has one ticket at a time, and gets another when it moves.
type hold struct {
	limit.Hold
	holds  *holds
	resume limit.Request
	owner  uint32 // the number of the node that owned its counter; 0: its first node, or unknown
	// isAcquired says that the next request for its key is probably a unary call, which can overtake a settle.
	isAcquired bool

	// The hold of a group comes apart when it moves, because a request resumes only one check.
	// These are guarded by holds.mu.
	others    []limit.Request // resume the other checks
	movedRest *limit.Hold     // what they hold, once they have

	// Guarded by holds.mu.
	ticket  *ticket // nil: it is over
	moving  bool
	settled bool
	cost    int64
}

// ticket is a hold at one node, from the reply that names it to the reply to its settle. It is
// guarded by holds.mu.
type ticket struct {
	number  uint64
	session *session
	atOwner bool
	claimed bool
	hold    *hold  // nil: it is not claimed yet, or is to be released without a cost
	sending bool   // its settle awaits the reply
	stray   *stray // of that settle; nil: it goes where the key's next reserve does
	age     int    // ticks since it came, was settled, or was released
}

// ending says whether the node is to be sent a settle.
func (t *ticket) ending() bool { return t.claimed && (t.hold == nil || t.hold.settled) }

func newHolds(c *Client) *holds {
	return &holds{
		client: c, holders: newHomes(c.nodes), answers: batch.NewInbox(),
		woken: make(chan struct{}, 1), tickets: map[uint64]*ticket{},
	}
}

// nextNumber is never 0, and fits into the index of an inbox.
func (hs *holds) nextNumber() uint64 { return hs.numbers.Add(1)%math.MaxInt + 1 }

// wake has run look at all tickets.
func (hs *holds) wake() {
	timing.Signal(hs.woken)
}

// lose is for a session on which nothing more can be sent.
func (hs *holds) lose(s *session) {
	s.over.Store(true)
	hs.wake()
}

// receive makes tickets for the replies that name a hold. The reader of the stream calls it
// before it wakes the callers, so a hold is known even if its caller has given up.
func (hs *holds) receive(s *session, replies []wire.Reply) {
	s.hear()
	for i := range replies {
		if held := replies[i].Held; held.Number != 0 {
			hs.enter(&ticket{number: held.Number, session: s, atOwner: held.AtOwner})
		}
	}
}

func (hs *holds) enter(t *ticket) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if hs.tickets[t.number] != nil { // only from a node that does not keep to the protocol
		return
	}
	hs.tickets[t.number] = t
	hs.unclaimed.Add(1)
	if t.session.tickets++; !hs.ticking {
		hs.wake()
	}
}

// take claims the ticket with that number, if there is one. hs.mu is held.
func (hs *holds) take(number uint64) *ticket {
	t := hs.tickets[number]
	if t == nil || t.claimed {
		return nil
	}
	t.claimed, t.age = true, 0
	hs.unclaimed.Add(-1)
	return t
}

// remove forgets a ticket, and with it its hold. hs.mu is held.
func (hs *holds) remove(t *ticket) {
	delete(hs.tickets, t.number)
	hs.endStray(t)
	if t.session.tickets--; t.hold != nil {
		t.hold.ticket = nil
	}
}

// claim returns the hold of a request that was admitted, or nil if it holds nothing.
func (hs *holds) claim(number uint64, req *limit.Request, v *limit.Verdict) *hold {
	if hs.unclaimed.Load() == 0 {
		return nil
	}
	hs.mu.Lock()
	defer hs.mu.Unlock()
	t := hs.take(number)
	if t == nil {
		return nil
	}
	return hs.attach(&hold{resume: resumption(req, v), owner: v.Owner}, t)
}

// attach completes h, and makes it the hold of a ticket that has been taken. hs.mu is held.
func (hs *holds) attach(h *hold, t *ticket) *hold {
	h.holds, h.ticket, h.settled, h.cost = hs, t, hs.closing, limit.AsHeld
	h.Hold, t.hold = limit.NewHold(h), h
	hs.client.learnHolder(h.resume.Key, t)
	if t.session.lost() {
		hs.wake()
	}
	return h
}

// abandon waits for the answer to a reserve whose caller has given up, and releases its hold.
func (hs *holds) abandon(number uint64, to *batch.Inbox) {
	for answered := false; !answered; answered, _ = to.TakeOne(new(limit.Verdict)) {
		if await(hs.client.ctx, to.Rung()) != nil {
			return
		}
	}
	hs.mu.Lock()
	s := hs.settleOf(hs.take(number))
	hs.mu.Unlock()
	hs.send(s)
}

// Settle implements limit.Settler.
func (h *hold) Settle(cost int64) {
	var s settle
	h.holds.mu.Lock()
	if !h.settled && h.ticket != nil {
		h.settled, h.cost, h.ticket.age = true, cost, 0
		s = h.holds.settleOf(h.ticket)
		if s.to != nil && (h.isAcquired || s.to != h.holds.holders.of(h.resume.Key)) {
			h.holds.beginStray(h.ticket, h.resume.Key)
		}
	}
	rest := h.movedRest
	h.holds.mu.Unlock()
	h.holds.send(s)
	rest.Settle(cost)
}

// settle is a call that is sent once the lock is released. The zero value is none.
type settle struct {
	to *node
	wire.Settle
}

// settleOf returns the settle that is to be sent for t now, if any. That of a hold that moves
// is for its next node. A release goes to the node's next stream if need be. hs.mu is held.
func (hs *holds) settleOf(t *ticket) (s settle) {
	if t == nil || !t.ending() || t.sending {
		return s
	}
	if h := t.hold; h != nil {
		if h.moving || t.session.over.Load() {
			return s
		}
		s.Cost = h.cost
	} else if !t.session.node.is(batch.Up) {
		return s
	}
	t.sending = true
	s.to, s.Session, s.Number = t.session.node, t.session.id, t.number
	return s
}

func (hs *holds) send(s settle) {
	if s.to == nil {
		return
	}
	if err := s.to.settle(&s.Settle, hs.client.deadline(context.Background()), hs.answers); err != nil {
		hs.answered(s.Number, err)
	}
}

// answered takes the answer to a settle. One that has failed is sent again at the next tick.
func (hs *holds) answered(number uint64, err error) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	t := hs.tickets[number]
	if t == nil {
		return
	}
	t.sending = false
	hs.endStray(t)
	said, _ := errors.AsType[*NodeError](err)
	unknown := said != nil && said.Code == codes.NotFound
	switch {
	case t.hold != nil && err != nil && t.session.over.Load(): // unknown, too: the next stream may lead to another node
		hs.wake()
	case err == nil || unknown:
		hs.remove(t)
	}
}

// run takes the answers to settles and tends the tickets, until ctx ends.
func (hs *holds) run(ctx context.Context) {
	var ticks <-chan time.Time // nil while there are no tickets
	var arrived []batch.Arrival
	for {
		ticked := false
		select {
		case <-ctx.Done():
			return
		case <-hs.answers.Rung():
			arrived = hs.answers.Take(arrived[:0])
			for i := range arrived {
				hs.answered(uint64(arrived[i].Index), arrived[i].Err)
			}
			continue
		case <-hs.woken:
		case <-ticks:
			ticks, ticked = nil, true
		}
		if more := hs.tend(ticked); more && ticks == nil {
			ticks = time.After(tick)
		}
	}
}

// close settles all holds, and waits for the answers for up to Config.Timeout.
func (hs *holds) close() {
	hs.mu.Lock()
	hs.closing = true
	for _, t := range hs.tickets {
		if t.hold != nil {
			t.hold.settled = true // with limit.AsHeld, if it was not
		}
	}
	hs.mu.Unlock()
	hs.wake()
	c := hs.client
	ctx, cancel := context.WithTimeout(context.Background(), c.cfg.Timeout)
	defer cancel()
	for hs.owes() && c.sleep(ctx, lookAgain) == nil {
	}
}

// owes says whether there is something to wait for before the client ends.
func (hs *holds) owes() bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	for _, t := range hs.tickets {
		if t.hold != nil || t.sending {
			return true
		}
	}
	return false
}
