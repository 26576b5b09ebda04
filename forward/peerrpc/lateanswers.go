package peerrpc

import (
	"encoding/binary"
	"math"
	"sync"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/owner"
)

// maxOwed bounds the late answers that one stream is owed. A caller that keeps to
// batch.MaxPending comes near it only if many of its calls have a shorter timeout than others of
// their frames.
const maxOwed = 2 * batch.MaxPending

// lateAnswers is the answers that a stream is owed after its frames were answered. It is an
// owner.Late: the Decider may answer from any goroutine, also while it decides the frame, and
// after the stream has ended.
type lateAnswers struct {
	wake chan struct{} // capacity 1: there is something to take
	// post, unless it is nil, tries to send an answer at once. It gets only answers that could not
	// share a frame with others. It must not wait.
	post func(*lateResult) bool

	mu      sync.Mutex
	current owedFrame            // the frame that is being decided
	frames  map[uint64]owedFrame // the others that are owed answers, by id
	owed    int                  // answers, to all of them
	due     int64                // no deadline in frames is before it
	early   []lateResult         // to the current frame, whose other answers have to be sent first
	ready   []lateResult         // to be sent
	woken   []uint64             // waiters whose wake-ups are to be sent
}

// owedFrame is a frame of calls to which some answers are yet to come.
type owedFrame struct {
	id       uint64
	left     int   // answers; of the current frame, less than 0 if some have come already
	deadline int64 // when the caller stops waiting
}

// lateResult is the answer to one call.
type lateResult struct {
	frame  uint64
	index  int // of the call in its frame
	result owner.Result
}

func newLateAnswers() *lateAnswers {
	return &lateAnswers{wake: make(chan struct{}, 1), frames: map[uint64]owedFrame{}, due: math.MaxInt64}
}

// begin is called before the calls of a frame are decided. It says no when the stream may not
// be owed so many answers more.
//
// While there is room, a frame is kept for followFor after its deadline. A parked call may be counted just before the
// deadline, and then wait for the replica. Without the answer, the caller would not learn that the call was counted.
func (l *lateAnswers) begin(id uint64, now, deadline int64, calls int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire(now - int64(followFor))
	if l.owed+calls > maxOwed {
		l.expire(now)
	}
	l.current = owedFrame{id: id, deadline: deadline}
	return l.owed+calls <= maxOwed
}

// expire drops the frames whose deadline is no later than cutoff.
func (l *lateAnswers) expire(cutoff int64) {
	if cutoff < l.due {
		return
	}
	l.due = math.MaxInt64
	for id, f := range l.frames {
		if f.deadline <= cutoff {
			l.owed -= f.left
			delete(l.frames, id)
		} else {
			l.due = min(l.due, f.deadline)
		}
	}
}

// owe is called when the current frame has been answered, but for so many late answers.
func (l *lateAnswers) owe(late int) {
	if late == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.early) > 0 {
		l.ready = append(l.ready, l.early...)
		clear(l.early)
		l.early = l.early[:0]
		l.signal()
	}
	f := l.current
	l.current.id = goawayID // which is no frame's
	l.owed += late
	if f.left += late; f.left == 0 {
		return // all have come already
	}
	l.owed -= l.frames[f.id].left // in case the caller has used the id again
	l.frames[f.id] = f
	l.due = min(l.due, f.deadline)
}

// Answer implements owner.Late.
func (l *lateAnswers) Answer(frame uint64, index int, r owner.Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if frame == l.current.id {
		l.early = append(l.early, lateResult{frame, index, r})
		l.current.left--
		l.owed--
		return
	}
	f, ok := l.frames[frame]
	if !ok {
		return // its caller has given up, or the stream has ended
	}
	l.ready = append(l.ready, lateResult{frame, index, r})
	l.owed--
	f.left--
	if f.left == 0 {
		delete(l.frames, frame)
	} else {
		l.frames[frame] = f
	}
	if !l.postLone() {
		l.signal()
	}
}

// postLone sends the answer that is ready, if no other is ready or owed, and reports whether it did.
func (l *lateAnswers) postLone() bool {
	if l.post == nil || len(l.ready) != 1 || len(l.frames) > 0 || !l.post(&l.ready[0]) {
		return false
	}
	clear(l.ready)
	l.ready = l.ready[:0]
	return true
}

func (l *lateAnswers) signal() { timing.Signal(l.wake) }

// take returns what is to be sent, in exchange for empty room for what comes next.
func (l *lateAnswers) take(room []lateResult) []lateResult {
	l.mu.Lock()
	defer l.mu.Unlock()
	ready := l.ready
	l.ready = room
	return ready
}

// end makes later answers go nowhere.
func (l *lateAnswers) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current.id = goawayID
	l.frames, l.early, l.ready = nil, nil, nil
	close(l.wake)
}

// appendLateAnswers writes as many answers as a frame may have, and returns the others.
func appendLateAnswers(b []byte, ready []lateResult) (_ []byte, rest []lateResult) {
	n := 0
	for ; n < len(ready) && n < maxRecords && len(b) < frameBytes; n++ {
		b = appendLateAnswer(b, &ready[n])
	}
	return b, ready[n:]
}

func appendLateAnswer(b []byte, answer *lateResult) []byte {
	b = binary.AppendUvarint(b, answer.frame)
	b = binary.AppendUvarint(b, uint64(answer.index))
	return appendResult(b, &answer.result)
}
