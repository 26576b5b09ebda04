package peerrpc

import (
	"context"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/borrow"
)

// slowLender lends what is wanted. The standby of the counter "slow" never answers, and those of others at once.
type slowLender struct{}

func (slowLender) Lend(_ int64, c *owner.Call, r *borrow.Request) (borrow.Reply, <-chan struct{}, error) {
	replicated := make(chan struct{})
	if string(c.Counter) != "slow" {
		close(replicated)
	}
	return borrow.Reply{Right: r.Want}, replicated, nil
}

func TestASlowStandbyCostsOneReply(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := &Server{cfg: ServerConfig{
			Lender: slowLender{}, Place: owner.NewPlace(1), Partition: func(uint64) int { return 0 }, Now: func() int64 { return 0 },
			Part: func([]byte, limit.RuleID) *limit.Rule { return new(limit.Rule) },
		}}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		replies := s.Lend(ctx, []borrow.Request{{Counter: []byte("slow"), Region: true, Want: 8}, {Counter: []byte("quick"), Region: true, Want: 9}})
		if replies[0] != nil || replies[1].Right != 9 || ctx.Err() != nil {
			t.Errorf("%+v, %v", replies, ctx.Err())
		}
	})
}
