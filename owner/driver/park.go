package driver

import (
	"math"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

const (
	// mostParked is how many checks may wait for one partition. The others are
	// told to ask again.
	mostParked = 1024
	// sweepEvery is how long a check may be kept, at least, that nobody waits for
	// any more: to look at all of them at each tick would cost more than they do.
	sweepEvery = int64(100 * time.Millisecond)
)

// parked is a call that waits until its partition is held, or until it is no longer blocked.
type parked struct {
	call     owner.Call // the name and the claim are our own
	deadline int64
	slot
	since int64  // when it was parked, Unix nanoseconds
	ring  uint64 // the fingerprint of the ring at that time
}

// hasWaited reports whether the call has been in a queue. Otherwise its caller may never read its inbox, and an
// entry there would reach the inbox's next user.
func (k *parked) hasWaited() bool { return k.since != 0 }

// age makes what a Refund gives back as old as it has become here: in a window that
// has begun meanwhile it would mint. An age that its caller did not know stays so.
func (k *parked) age(now int64) {
	if k.call.Age > 0 {
		k.call.Age += time.Duration(now - k.since)
	}
}

// expire refuses the call if its time is up, and reports whether it did. The caller has stopped waiting, but it reports
// the call only if it learns that the call was not counted.
func (k *parked) expire(now int64) bool {
	if now < k.deadline {
		return false
	}
	k.answer(owner.Result{Err: &transfer.NotMine{Ring: k.ring}})
	return true
}

// parking is the calls that wait, by partition. The driver's lock guards it.
type parking struct {
	queues map[int]*queue
	swept  int64
}

// queue is the calls that wait for one partition.
type queue struct {
	calls   []*parked
	soonest int64 // no call's deadline is before
}

// add keeps a call, if there is room and time.
func (g *parking) add(now int64, p int, k *parked) bool {
	if now >= k.deadline {
		return false
	}
	q := g.queues[p]
	if q == nil {
		q = &queue{soonest: math.MaxInt64}
		g.queues[p] = q
	}
	if len(q.calls) >= mostParked && now >= q.soonest {
		q.sweep(now)
	}
	if len(q.calls) >= mostParked {
		return false
	}
	k.call.Counter, k.since = slices.Clone(k.call.Counter), now
	if k.call.Claim != nil {
		k.call.Claim = new(*k.call.Claim)
	}
	q.calls, q.soonest = append(q.calls, k), min(q.soonest, k.deadline)
	return true
}

// take ends the wait for a partition.
func (g *parking) take(p int) []*parked {
	q := g.queues[p]
	if q == nil {
		return nil
	}
	delete(g.queues, p)
	return q.calls
}

// cancel drops the calls that late was to be told of.
func (g *parking) cancel(p int, late owner.Late) {
	if q := g.queues[p]; q != nil {
		q.calls = slices.DeleteFunc(q.calls, func(k *parked) bool { return k.to == late })
	}
}

// sweep drops what nobody waits for any more. A partition may be long in coming.
func (g *parking) sweep(now int64) {
	if len(g.queues) == 0 || now-g.swept < sweepEvery {
		return
	}
	g.swept = now
	for p, q := range g.queues {
		if q.sweep(now); len(q.calls) == 0 {
			delete(g.queues, p)
		}
	}
}

func (q *queue) sweep(now int64) {
	q.calls = slices.DeleteFunc(q.calls, func(k *parked) bool { return k.expire(now) })
	q.soonest = math.MaxInt64
	for _, k := range q.calls {
		q.soonest = min(q.soonest, k.deadline)
	}
}
