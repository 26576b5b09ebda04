package peerrpc

import (
	"bytes"
	"io"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

func remaining(n int64) owner.Result { return owner.Result{Verdict: limit.Verdict{Remaining: n}} }

// taken is what is to be sent, as a caller reads it.
func taken(t interface{ Fatal(...any) }, l *lateAnswers) (all []batch.Reply) {
	for rest := l.take(nil); len(rest) > 0; {
		sent, frame := len(rest), []byte(nil)
		frame, rest = appendLateAnswers(nil, rest)
		heard, err := readLate(frame, math.MaxUint64, nil)
		if err != nil || len(heard) != sent-len(rest) {
			t.Fatal(err, len(heard), sent)
		}
		all = append(all, heard...)
	}
	return all
}

func woken(l *lateAnswers) bool {
	select {
	case <-l.wake:
		return true
	default:
		return false
	}
}

// The answers are to records, of which some are no calls.
func TestLateAnswersNameTheRecord(t *testing.T) {
	l := newLateAnswers()
	l.begin(1, 0, 100, 2)
	d := frameDecider{late: l, errs: []error{forward.ErrRejected, nil, forward.ErrRejected, nil}}
	d.renumbered().Answer(1, 1, remaining(1))
	l.owe(2)
	d.renumbered().Answer(1, 0, remaining(1))
	got := taken(t, l)
	if len(got) != 2 || got[0].Index != 3 || got[1].Index != 1 {
		t.Errorf("%+v", got)
	}
}

// So many answers may be late and no more, until some are given, or nobody
// waits for them any longer.
func TestLateAnswersAreBounded(t *testing.T) {
	l := newLateAnswers()
	id := uint64(0)
	next := func(now int64, calls int) bool { id++; return l.begin(id, now, now+100, calls) }
	for range maxOwed / maxRecords {
		if !next(0, maxRecords) {
			t.Fatal("too early")
		}
		l.owe(maxRecords)
	}
	if next(0, 1) {
		t.Error("one too many")
	}
	l.Answer(1, 5, remaining(0))
	if !next(0, 1) || next(0, 2) {
		t.Error("after an answer there is room for one, and not for two")
	}
	if !next(99, 1) || next(99, 2) || !next(100, maxRecords) || l.owed != 0 || len(l.frames) != 0 {
		t.Errorf("after the deadline: %d owed in %d frames", l.owed, len(l.frames))
	}
	l.Answer(2, 0, remaining(0))
	if woken(l); len(taken(t, l)) != 1 {
		t.Error("an answer after the deadline is sent")
	}
}

// A caller that uses an id again loses what it was owed, and no more.
func TestIDThatIsUsedAgain(t *testing.T) {
	l := newLateAnswers()
	for range 3 {
		l.begin(1, 0, 100, 5)
		l.owe(5)
	}
	if l.owed != 5 {
		t.Errorf("%d owed", l.owed)
	}
}

// Answers after the stream has ended go nowhere.
func TestAnswersAfterTheEnd(t *testing.T) {
	l := newLateAnswers()
	l.begin(1, 0, 100, 2)
	l.Answer(1, 0, remaining(1))
	l.owe(2)
	l.end()
	l.Answer(1, 1, remaining(1))
	if got := l.take(nil); len(got) != 0 {
		t.Errorf("%d answers", len(got))
	}
	l = newLateAnswers()
	l.begin(1, 0, 100, 2) // the stream broke before its answers were sent
	l.end()
	if l.Answer(1, 0, remaining(1)); len(l.early)+len(l.ready) != 0 {
		t.Error("an answer is kept for a stream that has ended")
	}
}

// However large the answers are, each frame of them is one that a caller takes.
func TestLateFramesAreBounded(t *testing.T) {
	longest := owner.Result{Err: &transfer.NotMine{Hint: membership.NodeID(bytes.Repeat([]byte("n"), maxHint)), Ring: math.MaxUint64}}
	for _, r := range []owner.Result{longest, {Err: owner.ErrFull}} {
		rest, frames := slices.Repeat([]lateResult{{math.MaxUint64 - 1, maxRecords - 1, r}}, 4*maxRecords), 0
		for ; len(rest) > 0; frames++ {
			var records []byte
			records, rest = appendLateAnswers(nil, rest)
			if heard, err := readLate(records, math.MaxUint64, nil); err != nil || len(heard) == 0 {
				t.Fatalf("a caller reads %d answers, %v", len(heard), err)
			}
			if size := proto.Size(&peerpb.Frame{Id: lateID, Records: records}); size > maxReply {
				t.Errorf("%d bytes; the caller takes %d", size, maxReply)
			}
		}
		if frames > 50 {
			t.Errorf("%d frames", frames)
		}
	}
}

// In whatever order, each answer is sent once, after its frame was answered, and the
// books balance.
func TestLawLateAnswersOfAnOwner(t *testing.T) {
	type owed struct {
		frame uint64
		call  int
	}
	const tick = int64(followFor / 10)
	rapid.Check(t, func(t *rapid.T) {
		l := newLateAnswers()
		var (
			now     int64
			id      uint64 = 10
			current uint64 // or 0
			early   []owed // answers to it that have come
			due     = map[uint64]int64{}
			open    []owed // late, or may be by the current frame
			ready   []owed
		)
		t.Repeat(map[string]func(*rapid.T){
			"begin": func(t *rapid.T) {
				if current != 0 {
					return
				}
				id++
				n := rapid.IntRange(1, 4).Draw(t, "calls")
				due[id] = now + tick*int64(rapid.IntRange(1, 30).Draw(t, "timeout"))
				l.begin(id, now, due[id], n)
				for i := range n {
					open = append(open, owed{id, i})
				}
				current = id
			},
			"owe": func(t *rapid.T) {
				if current == 0 {
					return
				}
				late := len(early)
				open = slices.DeleteFunc(open, func(o owed) bool { // some were decided at once
					return o.frame == current && rapid.Bool().Draw(t, "at once")
				})
				for _, o := range open {
					if o.frame == current {
						late++
					}
				}
				l.owe(late)
				ready, early, current = append(ready, early...), nil, 0
			},
			"answer": func(t *rapid.T) {
				if len(open) == 0 {
					return
				}
				o := drawOut(t, &open)
				l.Answer(o.frame, o.call, remaining(int64(o.frame)))
				if o.frame == current {
					early = append(early, o)
				} else {
					ready = append(ready, o)
				}
			},
			"time": func(t *rapid.T) {
				if current != 0 {
					return // it takes no time here
				}
				now += tick * int64(rapid.IntRange(1, 20).Draw(t, "passes"))
				l.begin(1, now, now+1, 1)
				open = slices.DeleteFunc(open, func(o owed) bool { return due[o.frame]+int64(followFor) <= now })
			},
			"take": func(t *rapid.T) {
				if woke := woken(l); !woke && len(ready) > 0 {
					t.Fatal("nobody is told that there is something to send")
				}
				got := taken(t, l)
				if len(got) != len(ready) {
					t.Fatalf("%d answers, want %d", len(got), len(ready))
				}
				for i, o := range ready {
					if g := got[i]; g.Frame != o.frame || g.Index != o.call || g.Verdict.Remaining != int64(o.frame) {
						t.Fatalf("answer %d: %+v, want %+v", i, g, o)
					}
				}
				ready = nil
			},
			"": func(t *rapid.T) {
				n := -len(early)
				for _, o := range open {
					if o.frame != current {
						n++
					}
				}
				if l.owed != n {
					t.Fatalf("%d owed, want %d", l.owed, n)
				}
			},
		})
	})
}

// tape is a stream of one frame of calls.
type tape struct {
	calls *peerpb.Frame
	sent  chan uint64 // the ids
	wait  func()
}

func (s *tape) Send(message []byte) error {
	var f peerpb.Frame
	err := readFrame(message, &f)
	s.sent <- f.Id
	return err
}

func (s *tape) Receive(each func(message []byte) error) error {
	if err := each(appendFrame(nil, s.calls)); err != nil {
		return err
	}
	s.wait()
	return io.EOF
}

// An answer that is there before its frame has been answered does not overtake the others.
func TestEarlyAnswersWait(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rule := tokens(t, 5)
		cfg := deferringConfig("owner", &deferring{table: knowing(rule), wait: func(*owner.Call) time.Duration {
			time.Sleep(time.Millisecond) // time enough to send the answers before this one
			return 0
		}})
		s := &tape{calls: asking(bytes.Repeat(appendRecord(nil, &record{rule: rule.ID(), cost: 1, name: []byte("k")}), 5)), sent: make(chan uint64, 9), wait: synctest.Wait}
		s.calls.TimeoutUs = 1e6
		a := newAnswerer(&cfg)
		a.frames.Messages = s
		if err := a.run(); err != io.EOF {
			t.Fatal(err)
		}
		if first, second := <-s.sent, <-s.sent; first != s.calls.Id || second != lateID || len(s.sent) != 0 {
			t.Errorf("the frames %d and %d were sent, and %d more", first, second, len(s.sent))
		}
	})
}

// An answer after the deadline tells the caller that it must not report the call.
func TestLateAnswersAreSentWhileTheCallerFollowsThem(t *testing.T) {
	const deadline = 100
	l := newLateAnswers()
	l.begin(1, 0, deadline, 2)
	l.owe(2)

	end := deadline + int64(followFor)
	l.begin(2, end-1, end+deadline, 1)
	l.Answer(1, 0, remaining(1))
	l.begin(3, end, end+deadline, 1)
	l.Answer(1, 1, remaining(0))

	if got := taken(t, l); len(got) != 1 || got[0].Index != 0 || l.owed != 0 {
		t.Errorf("sent %+v, and %d answers are owed; want only the first answer", got, l.owed)
	}
}
