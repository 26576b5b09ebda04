package grpcfront

import (
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// Limits on what one stream may occupy.
const (
	maxOutstanding    = 2 << 20  // bytes of calls whose replies have not been sent
	callOverhead      = 256      // bytes that a call counts in addition to its body
	replyBytes        = 64 << 10 // a frame with more than this gets no further replies
	maxUnacknowledged = 2        // frames that the client does not know were read
)

// maxDelay is how long replies wait for others to the same frame. It is longer than a hop to
// another node takes; replies that take longer wait for something else.
const maxDelay = time.Millisecond

// replies collects replies into frames and sends them. It has no goroutine of its own: the
// goroutine that adds the last reply to a client's frame sends them, with all other replies
// that are there by then.
//
// The replies to one frame are not sent one by one as owners answer. Their callers, who wake
// up together, make the next frame: smaller and smaller groups would form, until each frame
// had one call. But no reply waits longer than maxDelay for others.
type replies struct {
	stream  sender
	now     func() time.Time
	changed *sync.Cond // replies were sent, or never will be
	timer   *time.Timer

	mu                 sync.Mutex
	queued             []*replyFrame // frames to be sent; replies are added to the last one
	spare              []*replyFrame
	rules              wire.Numbers
	outstanding        int
	read, acknowledged uint64 // number of frames that were read, and how many the client knows of
	timerSet           bool   // timer is running
	goaway             bool   // a goaway has to be sent
	goawaySent         bool   // the goaway was sent
	sending            bool
	broken             bool
	ended              bool
}

// sender is the part of a stream that replies needs.
type sender interface{ Send(message []byte) error }

// replyFrame is a frame of replies.
type replyFrame struct {
	out    []byte
	weight int // of the calls that it answers
}

func newReplies(stream sender, now func() time.Time) *replies {
	r := &replies{stream: stream, now: now}
	r.changed = sync.NewCond(&r.mu)
	r.timer = time.AfterFunc(time.Hour, r.flush)
	r.timer.Stop()
	return r
}

// callWeight returns how much of maxOutstanding a call occupies.
func callWeight(c *wire.Call) int { return callOverhead + len(c.Body) + len(c.Terms) }

// reserve waits until there is room for the calls of a frame. They always fit if there are no
// others. It returns false if replies cannot be sent any more.
func (r *replies) reserve(calls []wire.Call) bool {
	weight := 0
	for i := range calls {
		weight += callWeight(&calls[i])
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.outstanding > 0 && r.outstanding+weight > maxOutstanding && !r.broken {
		r.changed.Wait()
	}
	r.outstanding += weight
	r.read++
	return !r.broken
}

// awaitAll waits until all replies have been sent, or cannot be sent any more.
func (r *replies) awaitAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.outstanding > 0 && !r.broken {
		r.changed.Wait()
	}
}

// acknowledge must be called after reserve, when the calls are queued. Their replies tell the
// client that its frame was read. If two frames were read without any reply, the client
// sends no more; then it is told without a reply, after a short time.
func (r *replies) acknowledge() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.read-r.acknowledged >= maxUnacknowledged {
		r.setTimer()
	}
}

// setTimer makes sure that replies are sent within maxDelay. r.mu is held.
func (r *replies) setTimer() {
	if !r.timerSet {
		r.timerSet = true
		r.timer.Reset(maxDelay)
	}
}

// flush sends the replies that have waited for maxDelay.
func (r *replies) flush() {
	r.mu.Lock()
	r.timerSet = false
	leads := r.startSending()
	r.mu.Unlock()
	if leads {
		r.send()
	}
}

// add adds the reply to a call of frame f. It never waits for the client. The caller sends
// complete frames with sendIfComplete.
func (r *replies) add(f *frame, call int, v *limit.Verdict, held wire.Held) {
	now := r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	c := &f.calls[call]
	out := r.last(c)
	out.out = wire.AppendReply(out.out, c.ID, v, held, now, &r.rules)
	r.added(f)
}

func (r *replies) addError(f *frame, call int, e *wire.Error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := &f.calls[call]
	out := r.last(c)
	out.out = wire.AppendReplyError(out.out, c.ID, e)
	r.added(f)
}

// added makes sure that a full frame is sent at once, and any other within a short time: by
// sendIfComplete, after the last reply to f, or by the timer. r.mu is held.
func (r *replies) added(f *frame) {
	f.unanswered--
	switch {
	case len(r.queued) > 1 && r.startSending():
		go r.send()
	case f.unanswered > 0 && !r.sending:
		r.setTimer()
	}
}

// sendIfComplete must be called when the checks of a frame are answered, and after each of
// its refunds. If all calls of the frame are answered, it sends the replies.
func (r *replies) sendIfComplete(f *frame) {
	r.mu.Lock()
	leads := f.unanswered == 0 && r.startSending()
	r.mu.Unlock()
	if leads {
		r.send()
	}
}

// last returns the frame for the reply to c. r.mu is held.
func (r *replies) last(c *wire.Call) *replyFrame {
	n := len(r.queued)
	if n == 0 || len(r.queued[n-1].out) >= replyBytes {
		if n > 0 {
			r.seal(r.queued[n-1])
		}
		r.queued = append(r.queued, r.newFrame())
		n++
	}
	m := r.queued[n-1]
	m.weight += callWeight(c)
	return m
}

// seal adds the new rules to a frame that gets no further replies. Each frame defines its own rules, so that their
// numbers can be reused even if the queue is never empty. r.mu is held.
func (r *replies) seal(m *replyFrame) {
	m.out = wire.AppendNewRules(m.out, &r.rules)
	r.rules.Renew()
}

func (r *replies) newFrame() *replyFrame {
	if n := len(r.spare); n > 0 {
		m := r.spare[n-1]
		r.spare = r.spare[:n-1]
		return m
	}
	return &replyFrame{out: make([]byte, 0, 4<<10)}
}

// startSending makes the calling goroutine the one that sends, unless another one does. r.mu is
// held.
func (r *replies) startSending() bool {
	if r.sending || r.broken || r.ended {
		return false
	}
	r.sending = true
	return true
}

// send sends frames until there are none. It yields before each, so that goroutines that are
// about to add a reply can do so.
func (r *replies) send() {
	for {
		runtime.Gosched()
		m := r.next()
		if m == nil {
			return
		}
		r.sent(m, r.stream.Send(m.out))
	}
}

// next returns the frame to send next. If it returns nil, the goroutine is no longer the one
// that sends.
func (r *replies) next() *replyFrame {
	r.mu.Lock()
	defer r.mu.Unlock()
	var m *replyFrame
	sendGoaway := r.goaway && !r.goawaySent
	switch {
	case r.broken:
	case len(r.queued) > 0:
		m = r.queued[0]
		r.queued = slices.Delete(r.queued, 0, 1)
	case r.read-r.acknowledged >= maxUnacknowledged || sendGoaway:
		m = r.newFrame()
	}
	if m == nil {
		r.sending = false
		r.changed.Broadcast()
		return nil
	}
	m.out = wire.AppendTaken(m.out, r.read)
	r.acknowledged = r.read
	if sendGoaway {
		m.out, r.goawaySent = wire.AppendFarewell(m.out), true
	}
	if len(r.queued) == 0 {
		r.seal(m)
	}
	return m
}

// maxSpare is how many frames are kept for reuse.
const maxSpare = 4

func (r *replies) sent(m *replyFrame, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.broken = r.broken || err != nil // the goroutine that reads the stream gets the reason
	r.outstanding -= m.weight
	r.changed.Broadcast()
	if len(r.spare) < maxSpare && cap(m.out) <= 2*replyBytes {
		*m = replyFrame{out: m.out[:0]}
		r.spare = append(r.spare, m)
	}
}

// sendGoaway asks the client to send no more calls.
func (r *replies) sendGoaway() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.goaway = true
	if r.startSending() {
		go r.send()
	}
}

// close waits until all replies are sent, or cannot be, and no goroutine sends any more. No
// reply may be added after it.
func (r *replies) close() (toldGoaway bool) {
	r.flush() // if the client is gone, some frames will never be complete
	r.timer.Stop()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	for r.sending {
		r.changed.Wait()
	}
	return r.goawaySent
}
