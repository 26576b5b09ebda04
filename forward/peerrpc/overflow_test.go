package peerrpc

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/internal/level"
)

// slowKeeper takes a second to confirm a settle, as if its owner hung.
type slowKeeper struct{ Keeper }

func (slowKeeper) UpdateHolds(_ context.Context, u HoldUpdate) HoldOutcome {
	if u.Confirm {
		time.Sleep(time.Second)
	}
	return HoldOutcome{}
}

func TestWaitingSettlesHoldUpNoOtherCall(t *testing.T) {
	for _, announced := range []uint8{level.ManyCalls - 1, level.ManyCalls} {
		bubble.Test(t, func(t *testing.T) {
			cfg := serverConfig("owner", holding(testPartitions))
			cfg.Keeper = slowKeeper{}
			cfg.Report = func() ([]byte, error) { return nil, nil }
			s := NewServer(cfg)
			if announced < level.ManyCalls {
				s.grpc = grpc.NewServer(append(serverOptions(), grpc.Creds(s.data), grpc.MaxConcurrentStreams(32))...)
				peerpb.RegisterPeerServer(s.grpc, s)
			}
			n := newNetwork()
			go s.Serve(n.listen(ownerMember.Peer))
			defer s.Stop(t.Context())
			member := ownerMember
			member.Level = announced
			pool := newPool(t, n.dial)
			pool.peer(member)
			time.Sleep(time.Second) // until the connection is up

			update := func(confirm bool) {
				if _, err := pool.UpdateHolds(t.Context(), member.ID, HoldUpdate{Confirm: confirm}); err != nil {
					t.Error(err)
				}
			}
			var waiting sync.WaitGroup
			defer waiting.Wait()
			for range 100 {
				waiting.Go(func() { update(true) })
			}
			synctest.Wait()
			began := time.Now()
			update(false)
			_, err := pool.Report(t.Context(), member)
			if err != nil || time.Since(began) > 0 {
				t.Errorf("level %d: other calls took %v: %v", announced, time.Since(began), err)
			}
		})
	}
}
