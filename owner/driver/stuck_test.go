package driver

import (
	"bytes"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// A member that is reachable but answers no Acquire keeps partitions away. Its name is logged after some
// seconds, and then once a minute, and no longer when it has answered.
func TestWhoKeepsPartitionsAwayIsNamed(t *testing.T) {
	longtest.Skip(t)
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		m.join("b")
		var answers atomic.Bool
		a.filterMessages(func(msg transfer.Message, send func()) {
			if _, isAnswer := msg.(*transfer.AcquireReply); !isAnswer || answers.Load() {
				send()
			}
		})
		c := m.add("c")
		var log bytes.Buffer // written under c.mu
		c.mu.Lock()
		c.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		c.mu.Unlock()
		m.gossip()
		c.become(membership.Serving)
		told := func() (lines []string) {
			c.mu.Lock()
			defer c.mu.Unlock()
			for l := range strings.Lines(log.String()) {
				if strings.Contains(l, "partition handoff is stuck") {
					lines = append(lines, l)
				}
			}
			return lines
		}
		for _, at := range []struct {
			after time.Duration
			lines int
		}{{4 * time.Second, 0}, {4 * time.Second, 1}, {50 * time.Second, 1}, {12 * time.Second, 2}} {
			time.Sleep(at.after)
			if n := len(told()); n != at.lines {
				t.Errorf("after %v more it was logged %d times, want %d", at.after, n, at.lines)
			}
		}
		for _, l := range told() {
			if !strings.HasSuffix(l, "members=[a]\n") || strings.Contains(l, "partitions=0 ") {
				t.Errorf("logged: %s", l)
			}
		}
		answers.Store(true)
		time.Sleep(65 * time.Second)
		if n := len(told()); n != 2 {
			t.Errorf("logged %d times when all have answered", n)
		}
	})
}

// However long a handoff takes, it is not stuck while counters arrive.
func TestASlowHandoffIsNotStuck(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		b := m.add("b")
		var log bytes.Buffer // written under b.mu
		b.mu.Lock()
		b.cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		b.mu.Unlock()
		a.filterMessages(func(msg transfer.Message, send func()) {
			delay := time.Duration(0)
			if _, ok := msg.(*transfer.AcquireReply); ok {
				delay = 400 * time.Millisecond
			}
			time.AfterFunc(delay, send)
		})
		m.gossip()
		b.become(membership.Serving)
		time.Sleep(stuckAfter + 2*stuckEvery)
		if b.Serving() || b.table.Stats().Holding == 0 {
			t.Fatal("the handoff is not in progress")
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		if strings.Contains(log.String(), "stuck") {
			t.Errorf("logged: %s", &log)
		}
	})
}
