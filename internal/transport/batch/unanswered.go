package batch

import "sync/atomic"

// Fate is what became of a call after its caller had stopped waiting.
type Fate int32

// The fates of a call.
const (
	Pending Fate = iota // no answer has come yet
	Counted             // the other side allowed the call, or charged it and put off the verdict
	Denied
	Failed // the answer was an error, or no answer can come any more
)

// Unanswered is the error of a call that was sent and has missed its deadline, if [Config.FollowFor] is set.
// It wraps [Config.Timeout]. The other side may still count the call, and Fate then says so.
type Unanswered struct {
	timeout error
	fate    atomic.Int32
}

func (u *Unanswered) Error() string { return u.timeout.Error() }
func (u *Unanswered) Unwrap() error { return u.timeout }

// Fate returns what is known of the call so far. It changes at most once.
func (u *Unanswered) Fate() Fate { return Fate(u.fate.Load()) }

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
	id callID
	at int64
}

func (f *followed) add(id callID, u *Unanswered, until int64) {
	if f.calls == nil {
		f.calls = map[callID]*Unanswered{}
	}
	f.calls[id] = u
	f.ends = append(f.ends, followEnd{id, until})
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
	f.decide(callID{r.Frame, r.Index}, fate)
}

func (f *followed) decide(id callID, fate Fate) {
	if u := f.calls[id]; u != nil {
		u.fate.Store(int32(fate))
		delete(f.calls, id)
	}
}

// expire stops following the calls whose time is up.
func (f *followed) expire(now int64) {
	for len(f.ends) > 0 && f.ends[0].at <= now {
		f.decide(f.ends[0].id, Failed)
		f.ends = f.ends[1:]
	}
	if len(f.calls) == 0 {
		*f = followed{}
	}
}
