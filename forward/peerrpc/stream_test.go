package peerrpc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// newTestConn is one that connects to nobody.
func newTestConn() *conn { return &conn{calls: batch.New(batchConfig(wall))} }

// wire keeps the frames that it is sent.
type wire struct{ sent []*peerpb.Frame }

func (w *wire) Send(message []byte) error {
	w.sent = append(w.sent, new(peerpb.Frame))
	return readFrame(message, w.sent[len(w.sent)-1])
}

func (*wire) Receive(func([]byte) error) error { return io.EOF }

func (*wire) CloseSend() error { return nil }

// testStream is a conn with a stream to a wire.
type testStream struct {
	*conn
	*stream
	wire *wire
	rule *algorithm.Rule
}

func newTestStream(t testing.TB) *testStream {
	s := &testStream{conn: newTestConn(), wire: &wire{}, rule: tokens(t, 1)}
	s.stream = newStream(s.wire)
	s.conn.calls.Start(s.stream)
	return s
}

// ask makes calls of these costs.
func (s *testStream) ask(costs ...int64) *batch.Inbox {
	to, calls := batch.NewInbox(), make([]owner.Call, len(costs))
	for i, cost := range costs {
		calls[i].Charge = algorithm.Charge{Counter: []byte("k"), Rule: s.rule, Cost: cost}
	}
	s.Ask(calls, false, within(time.Hour), to, 0)
	return to
}

func (s *testStream) hear(f *peerpb.Frame) error { return s.read(f, s.conn.calls) }

// reply answers a frame: each call's cost comes back as what remains, or later.
func reply(t interface{ Fatal(...any) }, f *peerpb.Frame, late func(i int, cost int64) bool) *peerpb.Frame {
	var answers []byte
	for i, records := 0, f.Records; len(records) > 0; i++ {
		var r record
		var err error
		if records, err = cutRecord(records, &r); err != nil {
			t.Fatal(err)
		}
		if late(i, r.cost) {
			answers = append(answers, byte(later))
		} else {
			answers = appendVerdict(answers, &limit.Verdict{Remaining: r.cost})
		}
	}
	return &peerpb.Frame{Id: f.Id, Records: answers}
}

func appendLate(b []byte, frame, index uint64, a answer) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, frame), index)
	return appendAnswer(b, &a)
}

func remains(n int64) answer { return answer{Verdict: limit.Verdict{Remaining: n}} }

func lateFrame(records []byte) *peerpb.Frame {
	return &peerpb.Frame{Id: lateID, Records: records}
}

// A frame says for how long its callers wait, and which epoch they have heard of.
func TestFramesSayHowLongAndOfWhichEpoch(t *testing.T) {
	s := newTestStream(t)
	s.ask(1)
	answer := reply(t, s.wire.sent[0], func(int, int64) bool { return false })
	answer.Epoch = 7
	if err := s.hear(answer); err != nil {
		t.Fatal(err)
	}
	s.ask(1)
	for i, f := range s.wire.sent {
		if time.Duration(f.TimeoutUs)*time.Microsecond > time.Hour || f.TimeoutUs < 3e9 || f.Epoch != uint64(7*i) {
			t.Errorf("frame %d: %d µs, epoch %d", i, f.TimeoutUs, f.Epoch)
		}
	}
}

// Each call hears its own answer, in the reply to its frame or late, in any order.
func TestLawAnswersReachTheirCalls(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := newTestStream(t)
		type owed struct {
			frame, index uint64
			cost         int64
		}
		var late []owed
		var inboxes []*batch.Inbox
		asked, answered := int64(0), 0
		rt.Repeat(map[string]func(*rapid.T){
			"ask": func(t *rapid.T) {
				var costs []int64
				for range rapid.IntRange(1, 5).Draw(t, "calls") {
					asked++
					costs = append(costs, asked)
				}
				inboxes = append(inboxes, s.ask(costs...))
			},
			"reply": func(t *rapid.T) {
				if answered == len(s.wire.sent) {
					return
				}
				f := s.wire.sent[answered]
				answered++
				if err := s.hear(reply(t, f, func(i int, cost int64) bool {
					off := rapid.Bool().Draw(t, "late")
					if off {
						late = append(late, owed{f.Id, uint64(i), cost})
					}
					return off
				})); err != nil {
					t.Fatal(err)
				}
			},
			"late": func(t *rapid.T) {
				var records []byte
				for range rapid.IntRange(0, min(5, len(late))).Draw(t, "n") {
					o := drawOut(t, &late)
					records = appendLate(records, o.frame, o.index, remains(o.cost))
				}
				if err := s.hear(lateFrame(records)); err != nil {
					t.Fatal(err)
				}
			},
		})
		for ; answered < len(s.wire.sent); answered++ {
			if err := s.hear(reply(rt, s.wire.sent[answered], func(int, int64) bool { return false })); err != nil {
				rt.Fatal(err)
			}
		}
		heard := int64(0)
		for _, to := range inboxes {
			first := int64(-1)
			for _, a := range to.Take(nil) {
				if heard++; first < 0 {
					first = a.Verdict.Remaining - int64(a.Index)
				}
				if a.Err != nil || a.Verdict.Remaining != first+int64(a.Index) {
					rt.Fatalf("%+v of calls from %d", a, first)
				}
			}
		}
		if heard != asked-int64(len(late)) || s.conn.calls.Load() != len(late) {
			rt.Fatalf("%d of %d calls have answers, %d are late", heard, asked, len(late))
		}
	})
}

// drawOut takes one of them out.
func drawOut[E any](t *rapid.T, from *[]E) E {
	n := rapid.IntRange(0, len(*from)-1).Draw(t, "which")
	e := (*from)[n]
	*from = slices.Delete(*from, n, n+1)
	return e
}

// Answers that fit no call end the stream.
func TestAnswersToNothing(t *testing.T) {
	good := appendLate(nil, 1, 0, remains(1))
	for what, f := range map[string]*peerpb.Frame{
		"not sent":          {Id: 7, Records: []byte{byte(full)}},
		"answered already":  {Id: 1, Records: []byte{byte(full), byte(full)}},
		"too few":           {Id: 2},
		"too many":          {Id: 2, Records: []byte{byte(full), byte(full)}},
		"late and too many": {Id: 2, Records: []byte{byte(later), byte(full)}},
		"garbage":           {Id: 2, Records: []byte{0xff}},

		"late, not sent yet":     lateFrame(appendLate(good, 4, 0, remains(1))),
		"late, not answered yet": lateFrame(appendLate(good, 2, 0, remains(1))),
		"late, no frame":         lateFrame(appendLate(good, 0, 0, remains(1))),
		"late, no such call":     lateFrame(appendLate(good, 1, 2, remains(1))),
		"late, cut short":        lateFrame(good[:len(good)-1]),
		"late, garbage":          lateFrame(append(bytes.Clone(good), 0xff)),
		"late again":             lateFrame(appendLate(good, 1, 1, answer{Err: owner.ErrLater})),
		"late, unknown outcome":  lateFrame(append(bytes.Clone(good), 1, 1, 0xee)),
		"late, too many":         lateFrame(bytes.Repeat(appendLate(nil, 1, 0, answer{Err: owner.ErrFull}), maxRecords+1)),
	} {
		s := newTestStream(t)
		s.ask(1, 2)
		if err := s.hear(reply(t, s.wire.sent[0], func(int, int64) bool { return true })); err != nil {
			t.Fatal(err)
		}
		to := s.ask(3)
		if err := s.hear(f); !errors.Is(err, errBadFrame) && err != batch.ErrUnasked {
			t.Errorf("%s: %v", what, err)
		}
		if arrived := to.Take(nil); len(arrived) > 0 {
			t.Errorf("%s: %+v", what, arrived)
		}
		s.conn.calls.Break(batch.Down)
		if arrived := to.Take(nil); len(arrived) != 1 || !errors.Is(arrived[0].Err, forward.ErrUnreachable) {
			t.Errorf("%s: %+v after the stream's end", what, arrived)
		}
	}
}

// Whatever comes, each call is answered once, at the latest when the stream ends.
func FuzzAnswers(f *testing.F) {
	f.Add(appendVerdict(nil, &limit.Verdict{Allowed: true, Limit: 9}), uint8(1), false)
	f.Add(appendNotMine(nil, "node", 3), uint8(1), false)
	f.Add([]byte{byte(full), byte(rejected)}, uint8(2), false)
	f.Add(appendLate(appendLate(nil, 1, 0, remains(4)), 1, 1, answer{Err: owner.ErrFull}), uint8(2), true)
	f.Add(appendLate(nil, 3, 0, remains(4)), uint8(9), true)
	f.Add([]byte{1, 0, byte(later)}, uint8(1), true)
	f.Fuzz(func(t *testing.T, records []byte, n uint8, late bool) {
		s := newTestStream(t)
		to := s.ask(make([]int64, n)...)
		to.Take(nil) // without a cost they are refused
		costs := make([]int64, n)
		for i := range costs {
			costs[i] = int64(i + 1)
		}
		to = s.ask(costs...)
		if late && n > 0 {
			if err := s.hear(reply(t, s.wire.sent[0], func(int, int64) bool { return true })); err != nil {
				t.Fatal(err)
			}
			_ = s.hear(lateFrame(records))
		} else {
			_ = s.hear(&peerpb.Frame{Id: 1, Records: records})
		}
		s.conn.calls.Break(batch.Down)
		answers := make([]int, n)
		for _, a := range to.Take(nil) {
			answers[a.Index]++
		}
		for i, got := range answers {
			if got != 1 {
				t.Fatalf("call %d has %d answers", i, got)
			}
		}
	})
}
