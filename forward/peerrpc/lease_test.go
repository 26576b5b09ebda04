package peerrpc

import (
	"context"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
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
			Lender: slowLender{}, Seed: owner.NewSharedSeed(1), Partition: func(uint64) int { return 0 }, Now: func() int64 { return 0 },
			Part: func([]byte, algorithm.RuleID) *algorithm.Rule { return new(algorithm.Rule) },
		}}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		replies := s.Lend(ctx, []borrow.Request{{Counter: []byte("slow"), Region: true, Want: 8}, {Counter: []byte("quick"), Region: true, Want: 9}})
		if replies[0] != nil || replies[1].Right != 9 || ctx.Err() != nil {
			t.Errorf("%+v, %v", replies, ctx.Err())
		}
	})
}

// joiningLender holds the counter "here". Any other counter is named after the node that still holds it.
type joiningLender struct{}

func (joiningLender) Lend(_ int64, c *owner.Call, r *borrow.Request) (borrow.Reply, <-chan struct{}, error) {
	if string(c.Counter) == "here" {
		return borrow.Reply{Right: r.Want}, nil, nil
	}
	return borrow.Reply{}, nil, &transfer.NotMine{Hint: membership.NodeID(c.Counter)}
}

func TestOldHoldersLendDuringAJoin(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := &Server{cfg: ServerConfig{
			Lender: joiningLender{}, Seed: owner.NewSharedSeed(1), Partition: func(uint64) int { return 0 }, Now: func() int64 { return 0 },
			Part: func([]byte, algorithm.RuleID) *algorithm.Rule { return new(algorithm.Rule) },
		}}
		s.cfg.Borrow = func(ctx context.Context, from membership.NodeID, requests []borrow.Request) (replies []*borrow.Reply, _ error) {
			if from == "hung" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			for _, r := range requests {
				if string(r.Counter) != string(from) || from == "" {
					t.Errorf("%q was asked for %q", from, r.Counter)
				}
				replies = append(replies, &borrow.Reply{Right: r.Want})
			}
			return replies, nil
		}
		var requests []borrow.Request
		for i, name := range []string{"a", "hung", "here", "b", "", "a"} {
			requests = append(requests, borrow.Request{Counter: []byte(name), Region: true, Want: int64(i)})
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		for i, reply := range s.Lend(ctx, requests) {
			name := string(requests[i].Counter)
			answered := name != "hung" && name != ""
			if answered != (reply != nil) || answered && reply.Right != int64(i) {
				t.Errorf("request %d for %q: %+v", i, name, reply)
			}
		}
		if ctx.Err() != nil {
			t.Error("the replies came too late")
		}
	})
}
