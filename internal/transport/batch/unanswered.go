package batch

import (
	"math"
	"sync/atomic"
)

// Fate is what became of a call after its caller had stopped waiting.
type Fate int32

// The fates of a call.
const (
	Pending Fate = iota // no answer has come yet
	Counted             // the other side allowed the call, or charged it and put off the verdict
	Denied
	Failed  // the answer was an error, or the receipts show that the call was not counted
	Unknown // neither an answer nor a receipt has come, and the call may have been counted
)

// Unanswered is the error of a call that was sent and got no answer, if [Config.FollowFor] is set. It wraps
// [Config.Timeout] or [Config.Lost]. The other side may have counted the call, and Fate says so once that is known.
type Unanswered struct {
	cause     error
	fate      atomic.Int32
	confirmed atomic.Bool
}

func (u *Unanswered) Error() string { return u.cause.Error() }
func (u *Unanswered) Unwrap() error { return u.cause }

// Fate returns what is known of the call so far. It changes at most once.
func (u *Unanswered) Fate() Fate { return Fate(u.fate.Load()) }

// Confirmed reports whether the fate Counted is known from the verdict itself. A verdict waits until the charge is as
// durable as its rule asks.
func (u *Unanswered) Confirmed() bool { return u.confirmed.Load() }

// callID names a call on one stream.
type callID struct {
	frame uint64
	index int
}

// followed has the calls whose fate is pending. The Batcher's lock guards it.
type followed struct {
	calls map[callID]*Unanswered
	ends  []followEnd // in order
}

// followEnd is when a call is no longer followed.
type followEnd struct {
	id     callID
	at     int64
	unread bool // its frame had no reply when this end was set, so the wait for a late answer had not begun
}

func (f *followed) add(id callID, u *Unanswered, until int64, unread bool) {
	if f.calls == nil {
		f.calls = map[callID]*Unanswered{}
	}
	f.calls[id] = u
	f.ends = append(f.ends, followEnd{id, until, unread})
}

// answer takes a reply that nobody may be waiting for.
func (f *followed) answer(r *Reply) {
	fate := Denied
	switch {
	case r.Charged || r.Err == nil && r.Verdict.Allowed:
		fate = Counted
	case r.Err != nil:
		fate = Failed
	}
	id := callID{r.Frame, r.Index}
	if u := f.calls[id]; u != nil && fate == Counted && !r.Charged {
		u.confirmed.Store(true)
	}
	f.decide(id, fate)
}

func (f *followed) decide(id callID, fate Fate) {
	if u := f.calls[id]; u != nil {
		u.fate.Store(int32(fate))
		delete(f.calls, id)
	}
}

// expire stops following the calls whose time is up. It goes on until renewed with those whose frame was unread,
// or with all if the stream is congested. read is the latest frame that has a reply. The result is when to call it again.
func (f *followed) expire(now int64, read uint64, congested bool, renewed int64) (next int64) {
	for len(f.ends) > 0 && f.ends[0].at <= now {
		end := f.ends[0]
		f.ends = f.ends[1:]
		if end.unread || congested {
			f.ends = append(f.ends, followEnd{end.id, renewed, end.id.frame > read})
		} else {
			f.decide(end.id, Unknown)
		}
	}
	if len(f.calls) == 0 {
		*f = followed{}
		return math.MaxInt64
	}
	return f.ends[0].at
}

// end stops following all calls, and returns them.
func (f *followed) end() LostCalls {
	lost := LostCalls{f.calls}
	*f = followed{}
	return lost
}

// expireFollowed gives up the calls that have been followed for long enough, and returns when to call it again.
// While the stream is up, a frame without a reply is still on its way, however many packets are lost. b.mu is held.
func (b *Batcher) expireFollowed(now int64) (next int64) {
	renewed := now + int64(b.cfg.FollowFor)
	if b.State() != Up {
		return b.followed.expire(now, math.MaxUint64, false, renewed)
	}
	congested := b.read < b.sent && b.Silent() // a late answer may be stuck on the way, like that frame's reply
	return b.followed.expire(now, b.read, congested, renewed)
}
