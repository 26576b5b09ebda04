package forward

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// mostRefunds bounds how many refunds are on their way to one owner. An owner that hangs keeps
// each of them for a whole deadline, and must not use up the room of the other owners.
const mostRefunds = 1024

// lostRefund is what an Observer calls a refund that was not delivered.
const lostRefund = "refund"

// refunds gives back what a request was charged that another limit has refused.
// Nobody waits for that.
type refunds struct {
	router  *Router
	sending sync.WaitGroup

	mu       sync.Mutex
	underWay map[membership.NodeID]int // by owner
	closed   bool
}

func newRefunds(r *Router) *refunds {
	return &refunds{router: r, underWay: map[membership.NodeID]int{}}
}

// begin reports whether there is room for a refund to an owner. If so, the caller must call end.
func (f *refunds) begin(to membership.NodeID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed || f.underWay[to] == mostRefunds {
		return false
	}
	f.underWay[to]++
	f.sending.Add(1)
	return true
}

func (f *refunds) end(to membership.NodeID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.underWay[to]--
	if f.underWay[to] == 0 {
		delete(f.underWay, to)
	}
	f.sending.Done()
}

// send gives back what a call has taken that was sent at taken. It keeps nothing
// of the call.
func (f *refunds) send(c *owner.Call, taken int64) {
	to, _ := f.router.OwnerOf(c.Partition)
	if !f.begin(to) {
		f.router.cfg.Observer.ForwardFailed(lostRefund)
		return
	}
	back := *c
	back.Mode, back.Joined, back.Counter = limit.Refund, false, slices.Clone(c.Counter)
	go func() {
		f.deliver(&back, taken)
		f.end(to)
	}()
}

// deliver sends a refund once: again only to another node, or later, when it was
// not counted.
func (f *refunds) deliver(c *owner.Call, taken int64) {
	q := f.router.newRound()
	defer q.release()
	q.begin(context.Background(), f.router, f.router.cfg.Now(), f.router.routes.Load())
	q.taken = taken
	q.grow(1)
	_, to := q.routes.locate(c.ID.Hi)
	q.place(0, c, to)
	q.due = append(q.due, 0)
	q.run()
	f.router.forget(c.ID) // after an error too: it may have been given back
	if q.results[0].Err != nil {
		f.router.cfg.Observer.ForwardFailed(lostRefund)
	}
}

// close waits for those that are on their way. Those that come later are lost.
func (f *refunds) close() {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	f.sending.Wait()
}

// age is how long ago, at most, a cost was taken that is given back now: twice the
// time since it was asked for, for the refund has its way still before it.
func age(now, taken int64) time.Duration { return 2 * time.Duration(now-taken) }
