// Package batch has calls travel together, in one message, although callers have made them one
// by one. It knows no message format: clients use it for the public protocol, and nodes for
// theirs.
//
//	1  Batcher.Enter    a caller appends its calls to the open frame      batcher.go
//	2  Batcher.lead     the caller that finds that a frame may leave
//	                    sends it on the Stream                            batcher.go
//	3  Batcher.Receive  the stream's reader hands out the answers, which
//	                    it names by their frame and place there           answers.go
//	4  Inbox            each caller wakes once for those that came
//	                    together                                          inbox.go
//
// Answers come in any order. A call has exactly one, at the latest by its deadline: overdue
// calls are looked for by a timer, and what has not been sent by then is cut out of its frame.
package batch

import (
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// MaxPending bounds the calls that wait for one Batcher's answers, sent or not, and maxQueued
// the bytes of those that are not sent. The other side may hang, and then each call waits for
// its whole deadline: beyond the bounds calls are refused at once.
const (
	MaxPending = 16 << 10
	maxQueued  = 8 << 20
)

// State is that of a Batcher's way to the other side.
type State int32

// The states of a Batcher.
const (
	Connecting State = iota // calls wait for a stream
	Up
	Down // calls are refused
)

// Stream is what frames are sent on. A Batcher calls one method at a time.
type Stream interface {
	// Send sends a frame, and keeps nothing of it. Its error is not looked at: the
	// stream's reader learns why it has ended, and calls Break.
	Send(f *Frame) error
	// CloseSend says that no more frames come.
	CloseSend() error
}

// Config says what a Batcher is to know of the other side. All fields but Prompt,
// StalledAfter and FollowFor are required.
type Config struct {
	Now func() int64 // the clock of the deadlines, in nanoseconds
	// Prompt says that the other side tells of each frame at once that it has read it. A
	// small second frame then waits for that: it would follow on the heels of the first,
	// cost as much, and split the crowd of callers for good.
	Prompt bool
	// StalledAfter, unless it is 0, is how long a frame may stay unread before the other side counts
	// as stalled. When a stalled side answers again, the calls that have queued up fail as Overdue.
	// Many are about to expire, and would be counted after their callers have given up.
	StalledAfter time.Duration
	// FollowFor, unless it is 0, is for how long after its deadline the answer to a call that was sent
	// is still noted; see Unanswered. A frame that has no reply yet is followed for as long as its stream is up.
	FollowFor time.Duration
	// What calls come to that have no answer.
	NotSent    error // there is no stream to send it on
	Overloaded error // too many wait already
	Overdue    error // the deadline has passed, and it is not sent any more
	Timeout    error // it was sent, and the deadline has passed
	Lost       error // it was sent, and the stream has ended
}

// Batcher gathers calls into frames. There is no goroutine and no timer to send them:
// callers add their calls to the open frame, and the one that finds that a frame may leave
// sends it. So a lone call leaves at once, and what arrives while the other side is busy
// shares the next frame. The reader of the answers sends what is left over.
//
// The goroutine that reads a stream's answers calls Start, Receive, GoAway and Break; all
// other methods are for any.
type Batcher struct {
	cfg  Config
	wake func(in time.Duration) // has scan called

	// What others look at without the lock. It is written under it.
	state  atomic.Int32
	load   atomic.Int64 // pending
	silent atomic.Bool
	// silentSince is when silent was last set.
	silentSince atomic.Int64
	// heardAt is when the other side last sent anything.
	heardAt atomic.Int64
	// crowded says that other callers are likely to join the frame that leaves next.
	crowded atomic.Bool

	sending sync.Mutex // held to use the stream: frames leave in the order of their calls. It comes before mu.

	mu      sync.Mutex
	stream  Stream // nil unless the state is Up
	ending  Stream // to be closed when nobody waits for an answer on it
	retired bool   // the state stays Down
	leading bool   // a caller is about to take the first frame of the queue
	pings   uint64 // empty frames sent since the last message was received; they do not hold up calls
	queue   []*callers
	flying  map[uint64]*callers // of the frames that are sent, by their ids
	sent    uint64              // the stream's latest frame
	read    uint64              // the latest one that the other side has read
	sizes   [MaxUnread]int      // how many groups those in between have, by id
	sentAt  [MaxUnread]int64    // when they were sent
	pending int                 // calls that are not answered
	queued  int                 // bytes that are not sent
	scanAt  int64               // when scan is due; math.MaxInt64: never
	pool    pool

	followed followed

	alarm      alarm // nil without UseAlarm
	alarmIsSet bool  // it may be what calls scan next
}

// New makes a Batcher without a stream.
func New(cfg Config) *Batcher {
	b := &Batcher{cfg: cfg, flying: map[uint64]*callers{}, scanAt: math.MaxInt64}
	timer := time.AfterFunc(time.Hour, b.scan)
	timer.Stop()
	b.wake = func(in time.Duration) { timer.Reset(in) }
	return b
}

// State is what becomes of calls at the moment.
func (b *Batcher) State() State { return State(b.state.Load()) }

// Load is how many calls wait for answers.
func (b *Batcher) Load() int { return int(b.load.Load()) }

// Silent says that the other side has let the deadlines of calls pass since it last said
// something: it may hang, although its stream stands.
func (b *Batcher) Silent() bool { return b.silent.Load() }

// Silence returns for how long the other side has been Silent.
func (b *Batcher) Silence() time.Duration {
	if !b.silent.Load() {
		return 0
	}
	return time.Duration(b.cfg.Now() - b.silentSince.Load())
}

// HeardAt returns when the other side last sent anything, or 0. Every message increases the result, even if the clock
// has not advanced, so a caller can compare two results to learn whether a message has arrived.
func (b *Batcher) HeardAt() int64 { return b.heardAt.Load() }

// claimLead makes the caller the one that sends the next frame, if one may leave. b.mu is
// held.
func (b *Batcher) claimLead() bool {
	if b.leading || b.stream == nil || len(b.queue) == 0 || b.sent-b.read >= MaxUnread+b.pings || !b.isWorthIt() {
		return false
	}
	b.leading = true
	b.crowded.Store(b.pending > len(b.queue[0].slots) || b.queue[0].groups > 1 || b.sizes[b.sent%MaxUnread] > 1)
	return true
}

func (b *Batcher) isWorthIt() bool {
	if !b.cfg.Prompt || len(b.queue) > 1 || b.sent == b.read {
		return true
	}
	return b.queue[0].groups >= b.sizes[b.sent%MaxUnread]
}

// lead sends frames for as long as one may leave. The yield lets callers that are about to
// add a call do it: without it the frames stay small, and the throughput falls to a third.
// A lone caller does not yield, because yielding wakes an idle thread.
func (b *Batcher) lead() {
	for more := true; more; {
		if b.crowded.Load() {
			runtime.Gosched()
		}
		more = b.send()
	}
}

// send sends the first frame of the queue, if it is still there, and says whether the caller
// is to send another one.
func (b *Batcher) send() (more bool) {
	b.sending.Lock()
	defer b.sending.Unlock()
	f, s, more := b.take()
	if f != nil {
		_ = s.Send(f)
		b.pool.putFrame(f)
	}
	return more
}

// take has the first frame of the queue in flight. It is nil if its calls were overdue or
// the stream has ended.
func (b *Batcher) take() (f *Frame, s Stream, more bool) {
	now := b.cfg.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.leading = false
	if b.stream == nil || len(b.queue) == 0 {
		return nil, nil, false
	}
	c := b.queue[0]
	b.queue = slices.Delete(b.queue, 0, 1)
	b.sent++
	b.sizes[b.sent%MaxUnread] = c.groups
	b.sentAt[b.sent%MaxUnread] = now
	f, c.frame = c.frame, nil
	f.ID, f.Patience = b.sent, time.Duration(max(0, c.latest-now))
	b.queued -= len(f.Bytes)
	b.flying[f.ID] = c
	return f, b.stream, b.claimLead()
}

// Start lets the calls go out on a stream. Its frames are counted from 1.
func (b *Batcher) Start(s Stream) {
	b.mu.Lock()
	if !b.retired {
		b.state.Store(int32(Up))
		b.silent.Store(false)
		b.stream, b.sent, b.read, b.pings = s, 0, 0, 0
	}
	leads := b.claimLead()
	b.mu.Unlock()
	if leads {
		b.lead()
	}
}

// Break ends the stream: what was sent on it and not answered is lost, for nobody knows
// whether it was counted. What was not sent waits for the next stream, unless there is to be
// none for a while: then the state is Down. If [Config.FollowFor] is set, the caller must resolve the result.
func (b *Batcher) Break(next State) LostCalls {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.retired {
		next = Down
	}
	b.state.Store(int32(next))
	b.stream, b.ending = nil, nil
	for id, c := range b.flying {
		n := c.fail(func(i int) error { return b.lose(callID{id, i}) })
		b.settle(id, c, n)
	}
	if next == Down {
		b.failQueued(b.cfg.NotSent)
	}
	return b.followed.end()
}

// GiveBack has others asked for what waits for a stream.
func (b *Batcher) GiveBack() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.State() == Connecting {
		b.failQueued(b.cfg.NotSent)
	}
}

// failQueued answers what was not sent. b.mu is held.
func (b *Batcher) failQueued(why error) {
	for _, c := range b.queue {
		b.count(-c.fail(func(int) error { return why }))
		b.pool.put(c)
	}
	clear(b.queue)
	b.queue, b.queued = b.queue[:0], 0
}

// GoAway is for a stream whose other side takes nothing new: nothing more is sent on it, and
// it is closed when the last call has its answer.
func (b *Batcher) GoAway() {
	b.mu.Lock()
	defer b.unlock()
	b.goAway()
}

// Retire ends all asking for good, as GoAway does for one stream, and says whether somebody
// still waits for an answer.
func (b *Batcher) Retire() (waits bool) {
	b.mu.Lock()
	defer b.unlock()
	b.retired = true
	b.goAway()
	return b.expectsAnswers()
}

// expectsAnswers reports whether a stream that is to be left must stay open. A retired stream also waits for the
// answers to calls that have timed out, because the other side still runs and may count them. b.mu is held.
func (b *Batcher) expectsAnswers() bool {
	return len(b.flying) > 0 || b.retired && len(b.followed.calls) > 0
}

// Retired says whether Retire was called.
func (b *Batcher) Retired() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.retired
}

func (b *Batcher) goAway() {
	b.leaveStream(Down)
	b.failQueued(b.cfg.NotSent)
}

// unlock releases b.mu, and closes the stream that is to be left if nobody waits on it.
func (b *Batcher) unlock() {
	s := b.ending
	if s == nil || b.expectsAnswers() {
		b.mu.Unlock()
		return
	}
	b.ending = nil
	b.mu.Unlock()
	b.sending.Lock() // the last frame may be answered before Send returns
	defer b.sending.Unlock()
	_ = s.CloseSend() // never fails
}

// Entry is a caller that adds calls to a Batcher's frames. It holds the Batcher's lock until
// Leave, so that its calls travel together.
//
//	e := b.Enter(deadline)
//	defer e.Leave()
//	if err := e.Reserve(1, size); err != nil { … }
//	e.Add(inbox, index, append(e.Bytes(), …))
type Entry struct {
	b        *Batcher
	open     *callers // what the calls are added to
	deadline int64
	due      int64 // when the first of the added calls needs attention
}

// Enter begins to add calls that have to be answered by the deadline.
func (b *Batcher) Enter(deadline int64) Entry {
	b.mu.Lock()
	return Entry{b: b, deadline: deadline, due: deadline}
}

// Reserve makes room in one frame for a group of calls, of at most so many bytes together. The caller
// must add them next, unless there is an error, which is the Config's NotSent or Overloaded.
func (e *Entry) Reserve(calls, bytes int) error {
	b := e.b
	switch {
	case b.State() == Down:
		return b.cfg.NotSent
	case b.pending+calls > MaxPending, b.queued+bytes > maxQueued:
		return b.cfg.Overloaded
	}
	if n := len(b.queue); n > 0 && b.queue[n-1].hasRoom(calls, bytes) {
		e.open = b.queue[n-1]
	} else {
		e.open = b.pool.get()
		b.queue = append(b.queue, e.open)
	}
	e.open.groups++
	return nil
}

// Bytes is what the open frame has. The caller appends its call.
func (e *Entry) Bytes() []byte { return e.open.frame.Bytes }

// Add adds a call, of which the answer goes to the inbox, by that index. The bytes are those
// of Bytes, and the call's.
func (e *Entry) Add(to *Inbox, index int, bytes []byte) {
	e.b.queued += len(bytes) - len(e.open.frame.Bytes)
	e.b.pending++
	s := slot{inbox: to, index: index, deadline: e.deadline, remindAt: to.RemindAt}
	e.due = min(e.due, s.due())
	e.open.add(s, bytes)
}

// Leave sends what may leave.
func (e *Entry) Leave() {
	b := e.b
	leads := false
	if e.open != nil {
		b.load.Store(int64(b.pending))
		b.due(e.due)
		leads = b.claimLead()
	}
	b.mu.Unlock()
	if leads {
		b.lead()
	}
}
