package peerrpc

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
)

// A departed member is dialed only while it may be asked for counters, even if no other member comes or goes.
func TestDepartedMemberIsNotDialedForever(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var dials atomic.Int64
		pool := newPool(t, func(context.Context, string) (net.Conn, error) {
			dials.Add(1)
			return nil, errors.New("no route to host")
		})
		pool.SetMembers([]membership.Member{ownerMember})
		pool.Peer(ownerMember.ID)
		pool.SetMembers(nil)
		pool.Prune()
		time.Sleep(askable)
		if pool.Peer(ownerMember.ID) == nil || dials.Load() == 0 {
			t.Fatalf("given up too early, after %d dials", dials.Load())
		}
		time.Sleep(2*expireEvery + goawayTime)
		dials.Store(0)
		time.Sleep(10 * time.Minute)
		if pool.Peer(ownerMember.ID) != nil || dials.Load() > 0 {
			t.Errorf("still known, or dialed %d more times", dials.Load())
		}
	})
}
