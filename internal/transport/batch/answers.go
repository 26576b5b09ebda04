package batch

import (
	"errors"
	"math"
	"slices"
	"time"
)

// Reply is the answer to one call of a frame, by its place there.
type Reply struct {
	Frame uint64
	Index int
	Answer
	// Charged says that this is not the answer yet: the other side has counted the call, and the answer follows.
	Charged bool

	to slot
}

// ErrUnasked is for answers to what was not sent.
var ErrUnasked = errors.New("received an answer that matches no request")

// Receive hands out answers, in whatever order they come, and takes note of the latest frame
// that the other side has read. Its error ends the stream; the answers before the bad one are
// good. It keeps nothing of replies, which have to be made anew each time.
func (b *Batcher) Receive(read uint64, replies []Reply) error {
	leads, err := b.claim(read, replies)
	var last *Inbox // is rung once for the answers that lie side by side
	for i := range replies {
		r := &replies[i]
		if r.to.inbox == nil {
			continue
		}
		if last != nil && last != r.to.inbox {
			last.Ring()
		}
		last = r.to.inbox
		last.Put(r.to.index, &r.Answer)
	}
	if last != nil {
		last.Ring()
	}
	if leads {
		b.lead()
	}
	return err
}

// HaveSeveralCallers reports whether [Batcher.Receive] has handed the replies to more than one caller.
func HaveSeveralCallers(replies []Reply) bool {
	var first *Inbox
	for i := range replies {
		to := replies[i].to.inbox
		if first == nil {
			first = to
		} else if to != nil && to != first {
			return true
		}
	}
	return false
}

// claim finds the slots, which then are the reader's, also after an error.
func (b *Batcher) claim(read uint64, replies []Reply) (leads bool, err error) {
	b.mu.Lock()
	defer b.unlock()
	// Under the lock, so that a caller who sees the change finds room for its next ping.
	b.heardAt.Store(max(b.cfg.Now(), b.heardAt.Load()+1))
	if read > b.sent {
		return false, ErrUnasked
	}
	answersPing := b.pings > 0 && len(replies) == 0 // which does not show that calls get answers
	b.pings = 0
	if b.silent.Load() && !answersPing { // mostly not, and then each processor can keep a copy of it
		b.silent.Store(false)
		if b.stalled() {
			b.failQueued(b.cfg.Overdue)
		}
	}
	b.read = max(b.read, read)
	for i := 0; i < len(replies); {
		n, err := b.claimFrom(replies[i:])
		if err != nil {
			return false, err
		}
		i += n
	}
	b.stopIdleAlarm()
	return b.claimLead(), nil
}

// stalled reports whether a frame has been unread for Config.StalledAfter. b.mu is held.
func (b *Batcher) stalled() bool {
	if b.cfg.StalledAfter == 0 || b.read == b.sent {
		return false
	}
	oldest := b.sentAt[(b.read+1)%MaxUnread]
	return time.Duration(b.cfg.Now()-oldest) >= b.cfg.StalledAfter
}

// claimFrom finds the slots of the first replies, those to one frame, and returns how many
// they are.
func (b *Batcher) claimFrom(replies []Reply) (n int, err error) {
	id := replies[0].Frame
	if id == 0 || id > b.sent {
		return 0, ErrUnasked
	}
	c := b.flying[id] // nil: all of its calls have answers, or were overdue
	left := 0
	if c != nil {
		left = c.left
		defer func() { b.settle(id, c, left-c.left) }()
	}
	for ; n < len(replies) && replies[n].Frame == id; n++ {
		r := &replies[n]
		if len(b.followed.calls) > 0 {
			b.followed.answer(r)
		}
		switch {
		case c == nil:
		case uint(r.Index) >= uint(len(c.slots)):
			return n, ErrUnasked
		case r.Charged:
			c.slots[r.Index].charged = true
		default:
			r.to = c.take(r.Index)
		}
	}
	return n, nil
}

// settle counts calls of a flying frame that have their answers. b.mu is held.
func (b *Batcher) settle(id uint64, c *callers, n int) {
	b.count(-n)
	if c.left == 0 {
		delete(b.flying, id)
		b.pool.put(c)
	}
}

// count keeps how many calls are pending. b.mu is held.
func (b *Batcher) count(more int) {
	b.pending += more
	b.load.Store(int64(b.pending))
}

// scan answers the overdue calls, and has itself called again if others wait. An overdue call
// that was not sent is not sent any more: nobody waits for it, and it would be counted.
func (b *Batcher) scan() {
	b.mu.Lock()
	defer b.unlock()
	now := b.cfg.Now()
	next := int64(math.MaxInt64)
	for id, c := range b.flying {
		n := c.expire(now, func(i int) error { return b.timeout(now, callID{id, i}, c.slots[i].charged) })
		if n > 0 && !b.silent.Load() {
			b.silentSince.Store(now)
			b.silent.Store(true)
		}
		next = min(next, c.earliest)
		b.settle(id, c, n)
	}
	b.queue = slices.DeleteFunc(b.queue, func(c *callers) bool {
		if n := c.expire(now, func(int) error { return b.cfg.Overdue }); n > 0 {
			b.count(-n)
			b.queued -= c.cut()
		}
		next = min(next, c.earliest)
		if c.left == 0 {
			b.pool.put(c)
			return true
		}
		return false
	})
	b.scanAt = math.MaxInt64
	b.due(min(next, b.expireFollowed(now)))
}

// timeout returns the error of a call that was sent and has missed its deadline. b.mu is held.
func (b *Batcher) timeout(now int64, id callID, charged bool) error {
	if b.cfg.FollowFor == 0 {
		return b.cfg.Timeout
	}
	u := &Unanswered{cause: b.cfg.Timeout}
	if charged {
		u.fate.Store(int32(Counted))
	} else {
		b.followed.add(id, u, now+int64(b.cfg.FollowFor), id.frame > b.read)
	}
	return u
}
