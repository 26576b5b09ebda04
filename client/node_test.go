package client

import (
	"log/slog"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/limit"
)

// idle is a stream that leads nowhere.
type idle struct{}

func (idle) Send(*batch.Frame) error { return nil }
func (idle) CloseSend() error        { return nil }

// A call may have chosen a node that still connects just before another one is up, and come
// there just after. Nobody else would release it then.
func TestCallThatMissesTheRelease(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := &Client{cfg: Config{Logger: slog.New(slog.DiscardHandler)}, began: time.Now()}
		connecting := newNode(c, "a")
		up := newNode(c, "b")
		c.nodes = []*node{connecting, up}
		up.calls.Start(idle{})
		c.release()
		var v limit.Verdict
		err := connecting.ask(t.Context(), &limit.Request{Key: "k"}, check, c.now()+int64(time.Second), &v)
		if took := time.Since(c.began); err != errNotSent || took > 0 {
			t.Errorf("%v after %v", err, took)
		}
	})
}
