package forward

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

const catchUpTime = 3 * time.Second

// justResumed returns the router of a node whose pause has just ended, and a charge that the peer owns.
func justResumed(t *testing.T, peer Peer) (*fixture, *algorithm.Charge) {
	t.Helper()
	caughtUp := wall() + int64(catchUpTime)
	f := newFixture(t, func(cfg *Config) {
		cfg.CaughtUpAt = func(int64) int64 { return caughtUp }
	})
	t.Cleanup(f.Close)
	f.publish(t, map[membership.NodeID]Peer{"owner": peer})
	rule := withFailure(daily(t, 10), limit.FailDeny)
	return f, &algorithm.Charge{Counter: f.nameOf(t, "owner"), Rule: rule, Cost: 1}
}

// readAfter is an owner that counts a call at once, and whose answer the asking node reads only after a delay.
func readAfter(delay time.Duration) peerFunc {
	counters := table(params.Partitions, wall)
	return func(c *owner.Call, deadline int64) (limit.Verdict, error) {
		v, err := answer(counters, c)
		left := time.Duration(deadline - wall())
		time.Sleep(min(delay, left))
		if left <= delay {
			return limit.Verdict{}, ErrTimeout
		}
		return v, err
	}
}

func TestResumedNodeWaitsForACheckThatWasCounted(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, charge := justResumed(t, readAfter(5*DefaultDeadline))
		v := f.take(t, charge.Counter, charge.Rule, 1)
		if !v.Allowed || v.Source != limit.SourceForwarded || v.Remaining != 9 {
			t.Errorf("the owner counted the check, but the verdict is %+v", v)
		}
	})
}

func TestResumedNodeFollowsALateHint(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		redirecting := peerFunc(func(*owner.Call, int64) (limit.Verdict, error) {
			time.Sleep(2 * DefaultDeadline)
			return limit.Verdict{}, &transfer.NotMine{Hint: "holder"}
		})
		f, charge := justResumed(t, redirecting)
		f.publish(t, map[membership.NodeID]Peer{"owner": redirecting, "holder": readAfter(0)})
		v := f.take(t, f.nameOf(t, "owner"), charge.Rule, 1)
		if !v.Allowed || v.Source != limit.SourceForwarded {
			t.Errorf("the holder was named in time, but the verdict is %+v", v)
		}
	})
}

func TestHowLongAResumedNodeWaits(t *testing.T) {
	refusing := failing(&transfer.NotMine{}, new(atomic.Int32))
	for _, tt := range []struct {
		name                 string
		peer                 Peer
		after, timeout, want time.Duration
	}{
		{"silent owner", silent{}, 0, time.Hour, 350 * time.Millisecond},
		{"almost caught up", silent{}, catchUpTime - DefaultDeadline, time.Hour, 2 * DefaultDeadline},
		{"caught up", silent{}, catchUpTime, time.Hour, DefaultDeadline},
		{"caller's timeout", silent{}, 0, 12 * time.Millisecond, 12 * time.Millisecond},
		{"nobody has the counter", refusing, 0, time.Hour, DefaultDeadline - searchPause},
	} {
		t.Run(tt.name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				f, charge := justResumed(t, tt.peer)
				time.Sleep(tt.after)
				ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
				defer cancel()
				began := time.Now()
				v, err := f.Decide(ctx, charge)
				took := time.Since(began)
				if err != nil || v.Source != limit.SourceFallback || took != tt.want {
					t.Errorf("got %v, %v after %v; want a fallback after %v", v.Source, err, took, tt.want)
				}
			})
		})
	}
}

func TestCallerOfAResumedNodeCanCancel(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, charge := justResumed(t, silent{})
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Millisecond, cancel)
		began := time.Now()
		_, err := f.Decide(ctx, charge)
		took := time.Since(began)
		if !errors.Is(err, context.Canceled) || took > maxLinger {
			t.Errorf("got %v after %v", err, took)
		}
	})
}
