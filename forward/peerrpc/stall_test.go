package peerrpc

import (
	"errors"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func TestChecksThatQueuedDuringAPauseAreNotSent(t *testing.T) {
	for pause, wantSent := range map[time.Duration]bool{900 * time.Millisecond: true, 2 * time.Second: false} {
		bubble.Test(t, func(t *testing.T) {
			s := newTestStream(t)
			ask := func() *batch.Inbox {
				to := batch.NewInbox()
				call := owner.Call{Charge: algorithm.Charge{Counter: []byte("k"), Rule: s.rule, Cost: 1}}
				s.Ask([]owner.Call{call}, false, within(50*time.Millisecond), to, 0)
				return to
			}
			for range batch.MaxUnread {
				ask()
			}
			time.Sleep(pause)
			queued := ask()
			if err := s.hear(reply(t, s.wire.sent[0], func(int, int64) bool { return false })); err != nil {
				t.Fatal(err)
			}
			sent := len(s.wire.sent) > batch.MaxUnread
			_, err := queued.TakeOne(new(limit.Verdict))
			if sent != wantSent || errors.Is(err, forward.ErrTimeout) == wantSent {
				t.Errorf("after a pause of %v, sent is %v and the error is %v", pause, sent, err)
			}
		})
	}
}
