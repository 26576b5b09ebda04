package batch

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

var (
	errNotSent    = errors.New("not sent")
	errOverloaded = errors.New("overloaded")
	errOverdue    = errors.New("overdue")
	errTimeout    = errors.New("timeout")
	errLost       = errors.New("lost")
)

// wire is a stream that keeps what it is sent.
type wire struct {
	sent   []sentFrame
	closed bool
}

type sentFrame struct {
	id       uint64
	patience time.Duration
	calls    []int64
	bytes    int
}

func (w *wire) Send(f *Frame) error {
	s := sentFrame{id: f.ID, patience: f.Patience, bytes: len(f.Bytes)}
	for i := range f.Len() {
		n, err := strconv.ParseInt(string(slices.DeleteFunc(slices.Clone(f.Call(i)), func(b byte) bool { return b == ' ' })), 10, 64)
		if err != nil {
			return err
		}
		s.calls = append(s.calls, n)
	}
	w.sent = append(w.sent, s)
	return nil
}

func (w *wire) CloseSend() error { w.closed = true; return nil }

// testBatcher is one whose clock stands at now, and what it asked to be woken for.
type testBatcher struct {
	*Batcher
	now   int64
	wakes []time.Duration
}

func newTestBatcher(prompt bool) *testBatcher {
	b := &testBatcher{}
	b.Batcher = New(Config{
		Now: func() int64 { return b.now }, Prompt: prompt,
		NotSent: errNotSent, Overloaded: errOverloaded, Overdue: errOverdue, Timeout: errTimeout, Lost: errLost,
	})
	b.wake = func(in time.Duration) { b.wakes = append(b.wakes, in) }
	return b
}

// ask adds a call of that number, padded to a size.
func (b *testBatcher) ask(number, deadline int64, size int) (*Inbox, error) {
	to := NewInbox()
	e := b.Enter(deadline)
	defer e.Leave()
	if err := e.Reserve(1, max(size, 20)); err != nil {
		return nil, err
	}
	e.Add(to, int(number), fmt.Appendf(e.Bytes(), "%*d", size, number))
	return to, nil
}

func (b *testBatcher) put(t *testing.T, number, deadline int64) *Inbox {
	t.Helper()
	to, err := b.ask(number, deadline, 1)
	if err != nil {
		t.Fatal(err)
	}
	return to
}

// answer answers all calls of a frame, which has been read.
func (b *testBatcher) answer(t *testing.T, f sentFrame) {
	t.Helper()
	var replies []Reply
	for i, n := range f.calls {
		replies = append(replies, Reply{Frame: f.id, Index: i, Answer: remains(n)})
	}
	if err := b.Receive(f.id, replies); err != nil {
		t.Fatal(err)
	}
}

func remains(n int64) Answer { return Answer{Verdict: limit.Verdict{Remaining: n}} }

// has is the answer in an inbox that was rung, if there is one.
func has(to *Inbox) (Answer, bool) {
	select {
	case <-to.Rung():
		if got := to.Take(nil); len(got) == 1 {
			return got[0].Answer, true
		}
	default:
	}
	return Answer{}, false
}

func expect(t *testing.T, what string, to *Inbox, want Answer) {
	t.Helper()
	if a, ok := has(to); !ok || a != want {
		t.Errorf("%s: %+v, %v; want %+v", what, a, ok, want)
	}
}

// A lone call leaves at once. While two frames are unread, calls share the next, which leaves
// when the first is read.
func TestNaturalBatching(t *testing.T) {
	b, out := newTestBatcher(true), &wire{}
	b.Start(out)
	var all []*Inbox
	for i := range int64(10) {
		all = append(all, b.put(t, i, 100))
	}
	if len(out.sent) != 2 || out.sent[0].id != 1 || out.sent[1].id != 2 {
		t.Fatalf("%d frames were sent", len(out.sent))
	}
	for n := 0; n < len(out.sent); n++ {
		b.answer(t, out.sent[n])
	}
	if len(out.sent) != 3 {
		t.Errorf("%d frames in all", len(out.sent))
	}
	for i, to := range all {
		expect(t, fmt.Sprint("call ", i), to, remains(int64(i)))
	}
	if b.pending != 0 || b.Load() != 0 || len(b.flying) != 0 {
		t.Errorf("%d pending, a load of %d, %d frames", b.pending, b.Load(), len(b.flying))
	}
}

// A crowd stays together: what comes after it waits until it is read, or until there are as
// many. It does not where the other side would not tell.
func TestSecondFrameIsNoSmaller(t *testing.T) {
	for what, next := range map[string]func(*testBatcher, *wire){
		"answered": func(b *testBatcher, out *wire) { b.answer(t, out.sent[0]) },
		"as many":  func(b *testBatcher, _ *wire) { b.put(t, 1, 100) },
	} {
		b, out := newTestBatcher(true), &wire{}
		for range 3 {
			b.put(t, 1, 100)
		}
		b.Start(out)
		b.put(t, 1, 100)
		b.put(t, 1, 100)
		if len(out.sent) != 1 {
			t.Errorf("%s: %d frames are under way", what, len(out.sent))
		}
		next(b, out)
		if len(out.sent) != 2 {
			t.Errorf("%s: %d frames were sent then", what, len(out.sent))
		}
	}
	b, out := newTestBatcher(false), &wire{}
	for range 3 {
		b.put(t, 1, 100)
	}
	b.Start(out)
	if b.put(t, 1, 100); len(out.sent) != 2 {
		t.Errorf("not prompt: %d frames were sent", len(out.sent))
	}
}

// What comes before the stream stands leaves with it, in frames of bounded size, and as many
// at once as may be under way.
func TestQueueIsSentInBoundedFrames(t *testing.T) {
	b, out := newTestBatcher(true), &wire{}
	for range 3*MaxCalls - 1 {
		b.put(t, 1, 100)
	}
	b.Start(out)
	if len(out.sent) != MaxUnread {
		t.Errorf("%d frames at once", len(out.sent))
	}
	for n := 0; n < len(out.sent); n++ {
		b.answer(t, out.sent[n])
	}
	if len(out.sent) != 3 {
		t.Errorf("%d frames", len(out.sent))
	}
	for range 3 {
		if _, err := b.ask(1, 100, MaxBytes+1); err != nil {
			t.Fatal(err)
		}
	}
	if b.answer(t, out.sent[3]); len(out.sent[3].calls)+len(out.sent[4].calls) != 2 {
		t.Errorf("long calls share frames")
	}
}

// Calls that must not be parted are in one frame.
func TestReservedCallsStayTogether(t *testing.T) {
	b, out := newTestBatcher(false), &wire{}
	for range MaxCalls - 1 {
		b.put(t, 1, 100)
	}
	e := b.Enter(100)
	if err := e.Reserve(2, 40); err != nil {
		t.Fatal(err)
	}
	e.Add(NewInbox(), 0, append(e.Bytes(), '2'))
	e.Add(NewInbox(), 1, append(e.Bytes(), '3'))
	e.Leave()
	b.Start(out)
	if len(out.sent) != 2 || !slices.Equal(out.sent[1].calls, []int64{2, 3}) {
		t.Errorf("%d frames, the last with %d", len(out.sent), out.sent[len(out.sent)-1].calls)
	}
}

// Calls are bounded in number, also those that are sent. What is answered makes room.
func TestPendingCallsAreBounded(t *testing.T) {
	b, out := newTestBatcher(true), &wire{}
	b.Start(out)
	fill := func() (n int) {
		for {
			if _, err := b.ask(1, 100, 1); err != nil {
				if err != errOverloaded {
					t.Fatal(err)
				}
				return n
			}
			n++
		}
	}
	if n := fill(); n != MaxPending {
		t.Fatalf("%d calls", n)
	}
	if err := b.Receive(1, nil); err != nil { // read, and not answered
		t.Fatal(err)
	}
	if n := fill(); n != 0 {
		t.Errorf("%d more when a frame is read", n)
	}
	b.answer(t, out.sent[1])
	if n := fill(); n != len(out.sent[1].calls) {
		t.Errorf("%d more after %d answers", n, len(out.sent[1].calls))
	}
}

// Long calls are bounded by their bytes. What leaves the queue, by whichever way, makes room.
func TestQueuedBytesAreBounded(t *testing.T) {
	b, out := newTestBatcher(true), &wire{}
	const long = 32 << 10
	fill := func() (n int) {
		for {
			if _, err := b.ask(1, 100, long); err != nil {
				if err != errOverloaded {
					t.Fatal(err)
				}
				return n
			}
			n++
		}
	}
	most := fill()
	if bytes := most * long; bytes > maxQueued || bytes < maxQueued-2*long {
		t.Errorf("%d bytes are queued", bytes)
	}
	b.Start(out)
	for n := 0; n < len(out.sent); n++ {
		b.answer(t, out.sent[n])
	}
	for what, free := range map[string]func(){
		"sent":       func() {},
		"overdue":    func() { b.now = 100; b.scan(); b.now = 0 },
		"failed":     func() { b.Break(Down); b.Break(Connecting) },
		"given back": func() { b.GiveBack() },
	} {
		b.Break(Connecting)
		free()
		if n := fill(); n != most {
			t.Errorf("%s: %d after that, %d before", what, n, most)
		}
		b.GiveBack()
	}
}

// A scan fails exactly the overdue, wakes for the next, and says which of them were sent.
func TestScan(t *testing.T) {
	b, out := newTestBatcher(true), &wire{}
	b.Start(out)
	flying, open := b.put(t, 1, 100), b.put(t, 2, 300)
	queued := []*Inbox{b.put(t, 3, 200), b.put(t, 4, 150)}
	if len(b.wakes) != 1 || b.wakes[0] != 100 {
		t.Fatalf("woken in %v", b.wakes)
	}
	b.now = 150
	b.scan()
	expect(t, "sent", flying, Answer{Err: errTimeout})
	expect(t, "not sent", queued[1], Answer{Err: errOverdue})
	if b.scanAt != 200 || b.wakes[1] != 50 || b.pending != 2 || !b.Silent() {
		t.Errorf("at 150: next scan at %d, woken in %v, %d pending, silent: %v", b.scanAt, b.wakes, b.pending, b.Silent())
	}
	b.now = 200
	b.scan()
	expect(t, "not sent either", queued[0], Answer{Err: errOverdue})
	if len(b.queue) != 0 || b.pending != 1 {
		t.Errorf("at 200: %d frames queued, %d pending", len(b.queue), b.pending)
	}
	b.answer(t, out.sent[0]) // for nobody
	b.answer(t, out.sent[1])
	expect(t, "in time", open, remains(2))
	b.scan()
	if len(out.sent) != 2 || b.scanAt != math.MaxInt64 || b.Silent() {
		t.Errorf("%d frames sent, next scan at %d, silent: %v", len(out.sent), b.scanAt, b.Silent())
	}
	b.put(t, 5, 400)
	if last := b.wakes[len(b.wakes)-1]; last != 200 {
		t.Errorf("woken in %v after a calm", last)
	}
}

// Overdue calls leave the frame that others still wait in.
func TestOverdueCallsAreNotSent(t *testing.T) {
	b, out := newTestBatcher(true), &wire{}
	kept := map[int64]*Inbox{}
	for i := range int64(9) {
		to := b.put(t, i, 100+100*(i%3))
		if i%3 == 2 {
			kept[i] = to
		}
	}
	b.now = 200
	b.scan()
	b.Start(out)
	if len(out.sent) != 1 || !slices.Equal(out.sent[0].calls, []int64{2, 5, 8}) {
		t.Fatalf("sent: %+v", out.sent)
	}
	b.answer(t, out.sent[0])
	for i, to := range kept {
		expect(t, fmt.Sprint("call ", i), to, remains(i))
	}
	if b.pending != 0 || b.queued != 0 {
		t.Errorf("%d pending, %d bytes queued", b.pending, b.queued)
	}
}

// When the stream ends, what was sent is lost, and the rest goes on the next one; without one
// it is given back, and so is what comes.
func TestBreak(t *testing.T) {
	b, first, second := newTestBatcher(true), &wire{}, &wire{}
	b.Start(first)
	sent := b.put(t, 1, 100)
	b.put(t, 2, 100)
	queued := b.put(t, 3, 100)
	b.Break(Connecting)
	expect(t, "sent", sent, Answer{Err: errLost})
	b.Start(second)
	if len(second.sent) != 1 || second.sent[0].id != 1 || second.sent[0].calls[0] != 3 {
		t.Fatalf("on the new stream: %+v", second.sent)
	}
	b.put(t, 4, 100)
	last := b.put(t, 5, 100)
	b.Break(Down)
	expect(t, "sent on the second", queued, Answer{Err: errLost})
	expect(t, "not sent", last, Answer{Err: errNotSent})
	if _, err := b.ask(6, 100, 1); err != errNotSent {
		t.Errorf("down: %v", err)
	}
	if b.pending != 0 || b.State() != Down {
		t.Errorf("%d pending, state %d", b.pending, b.State())
	}
}

// What waits for a stream is given back when another side can be asked; what has one is not.
func TestGiveBack(t *testing.T) {
	b, out := newTestBatcher(false), &wire{}
	waits := b.put(t, 1, 100)
	b.GiveBack()
	expect(t, "connecting", waits, Answer{Err: errNotSent})
	b.Start(out)
	for range 3 {
		waits = b.put(t, 2, 100)
	}
	b.GiveBack()
	if a, ok := has(waits); ok {
		t.Errorf("up: %+v", a)
	}
}

// Nothing leaves on a stream whose other side goes away. The stream is closed with the last
// answer, or when that is overdue.
func TestGoAway(t *testing.T) {
	b, out := newTestBatcher(true), &wire{}
	b.Start(out)
	sent := []*Inbox{b.put(t, 1, 100), b.put(t, 2, 100)}
	queued := b.put(t, 3, 100)
	b.GoAway()
	expect(t, "not sent", queued, Answer{Err: errNotSent})
	if _, err := b.ask(4, 100, 1); err != errNotSent {
		t.Errorf("afterwards: %v", err)
	}
	b.answer(t, out.sent[0])
	expect(t, "sent", sent[0], remains(1))
	if err := b.Receive(2, nil); err != nil || out.closed {
		t.Errorf("%v, closed before the last answer: %v", err, out.closed)
	}
	b.now = 100
	if b.scan(); !out.closed || len(out.sent) != 2 {
		t.Errorf("closed: %v, %d frames sent", out.closed, len(out.sent))
	}
}

// What is retired asks nothing any more, whatever becomes of its streams.
func TestRetire(t *testing.T) {
	for what, then := range map[string]func(b *testBatcher){
		"":                      func(*testBatcher) {},
		"a stream stands":       func(b *testBatcher) { b.Start(&wire{}) },
		"a stream breaks":       func(b *testBatcher) { b.Break(Connecting) },
		"the other side leaves": func(b *testBatcher) { b.GoAway() },
	} {
		b := newTestBatcher(true)
		to := b.put(t, 1, 100)
		waits := b.Retire()
		expect(t, "not sent", to, Answer{Err: errNotSent})
		then(b)
		if _, err := b.ask(1, 100, 1); err != errNotSent || waits || !b.Retired() {
			t.Errorf("%s: %v, somebody waits: %v", what, err, waits)
		}
	}
}

// Answers to what was not asked end the stream, and nothing more is sent on it: what was
// sent is lost then. Those before them are good.
func TestAnswersToNothing(t *testing.T) {
	good := Reply{Frame: 1, Answer: remains(1)}
	for what, c := range map[string]struct {
		read    uint64
		replies []Reply
		good    bool
	}{
		"no frame":      {1, []Reply{good, {Frame: 0}}, true},
		"not sent":      {1, []Reply{good, {Frame: 3}}, true},
		"no such call":  {1, []Reply{good, {Frame: 2, Index: 1}}, true},
		"negative":      {1, []Reply{good, {Frame: 2, Index: -1}}, true},
		"read too much": {3, []Reply{good}, false},
	} {
		b, out := newTestBatcher(true), &wire{}
		b.Start(out)
		first := b.put(t, 1, 100)
		b.put(t, 2, 100)
		b.put(t, 3, 100)
		if err := b.Receive(c.read, c.replies); err != ErrUnasked {
			t.Errorf("%s: %v", what, err)
		}
		if _, ok := has(first); ok != c.good {
			t.Errorf("%s: the first call has an answer: %v", what, ok)
		}
		if len(out.sent) != 2 {
			t.Errorf("%s: %d frames were sent", what, len(out.sent))
		}
	}
}

// The patience of a frame is that of its most patient caller, when it leaves.
func TestPatience(t *testing.T) {
	b, out := newTestBatcher(true), &wire{}
	for _, deadline := range []int64{50, 90, 70} {
		b.put(t, 1, deadline)
	}
	b.now = 10
	b.Start(out)
	b.answer(t, out.sent[0])
	b.put(t, 1, 5) // overdue, and nobody has looked
	if p, q := out.sent[0].patience, out.sent[1].patience; p != 80 || q != 0 {
		t.Errorf("%v and %v", p, q)
	}
}

// nestedWire has something done while the first frame is being sent.
type nestedWire struct {
	wire
	meanwhile func()
}

func (w *nestedWire) Send(f *Frame) error {
	if meanwhile := w.meanwhile; meanwhile != nil {
		w.meanwhile = nil
		meanwhile()
	}
	return w.wire.Send(f)
}

// Frames leave in the order in which they were filled, whoever sends them.
func TestFramesLeaveInOrder(t *testing.T) {
	b, out := newTestBatcher(true), &nestedWire{}
	var second sync.WaitGroup
	out.meanwhile = func() {
		second.Go(func() { b.put(t, 2, 100) })
		for range 100 {
			runtime.Gosched() // it gets as far as it can
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.sent != 1 {
			t.Error("the second frame was taken before the first had left")
		}
	}
	b.Start(out)
	b.put(t, 1, 100)
	second.Wait()
	for i, f := range out.sent {
		if f.id != uint64(i+1) || f.calls[0] != int64(i+1) {
			t.Errorf("frame %d: %+v", i, f)
		}
	}
	if len(out.sent) != 2 {
		t.Errorf("%d frames", len(out.sent))
	}
}

func TestCallerIsRemindedOnce(t *testing.T) {
	b := newTestBatcher(false)
	b.Start(&wire{})
	to := NewInbox()
	to.RemindAt = 25
	e := b.Enter(50)
	if err := e.Reserve(1, 1); err != nil {
		t.Fatal(err)
	}
	e.Add(to, 0, append(e.Bytes(), '1'))
	e.Leave()
	var rung []int64
	for _, b.now = range []int64{24, 25, 30, 50} {
		b.scan()
		select {
		case <-to.Rung():
			rung = append(rung, b.now)
		default:
		}
	}
	if arrived := to.Take(nil); !slices.Equal(rung, []int64{25, 50}) || b.wakes[0] != 25 || len(arrived) != 1 || arrived[0].Err != errTimeout {
		t.Errorf("rung at %v, woken after %v, answers %v", rung, b.wakes, arrived)
	}
}

func TestEveryMessageAdvancesHeardAt(t *testing.T) {
	b := newTestBatcher(false)
	for _, step := range []struct{ now, want int64 }{{100, 100}, {100, 101}, {100, 102}, {200, 200}} {
		b.now = step.now
		if err := b.Receive(0, nil); err != nil {
			t.Fatal(err)
		}
		if got := b.HeardAt(); got != step.want {
			t.Errorf("after a message at %d, HeardAt = %d, want %d", step.now, got, step.want)
		}
	}
}

// A caller that sees HeardAt change sends its next ping at once. If the message had not been applied by then, the ping would
// find no room, and the other side would seem dead.
func TestHeardAtChangesUnderTheLock(t *testing.T) {
	b := newTestBatcher(false)
	b.Start(&wire{})
	b.Ping()
	b.cfg.Now = func() int64 {
		if b.mu.TryLock() {
			b.mu.Unlock()
			t.Error("HeardAt changes before the message is applied")
		}
		return 7
	}
	if err := b.Receive(MaxUnread, nil); err != nil || b.HeardAt() != 7 {
		t.Errorf("heard at %d: %v", b.HeardAt(), err)
	}
}
