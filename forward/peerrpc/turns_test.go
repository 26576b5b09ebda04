package peerrpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/transport/batch"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// silentFleet returns a pool whose peers never answer, and a count of the peers that it has dialed.
func silentFleet(t *testing.T, size int) (*Pool, []membership.Member, *atomic.Int32) {
	var addresses sync.Map
	dialed := new(atomic.Int32)
	pool := newPool(t, func(ctx context.Context, addr string) (net.Conn, error) {
		if _, again := addresses.LoadOrStore(addr, nil); !again {
			dialed.Add(1)
		}
		<-ctx.Done()
		return nil, ctx.Err()
	})
	var members []membership.Member
	for i := range size {
		name := fmt.Sprint("n", i)
		members = append(members, membership.Member{ID: membership.NodeID(name), Boot: 1, Peer: name + ":1"})
	}
	pool.SetMembers(members)
	return pool, members, dialed
}

func TestOnlyLargeClustersConnectInTurns(t *testing.T) {
	for size, want := range map[int]int32{fewMembers: fewMembers, 30: connectsAtOnce} {
		bubble.Test(t, func(t *testing.T) {
			pool, members, dialed := silentFleet(t, size)
			for _, m := range members {
				pool.Send(m.ID, &transfer.Heartbeat{})
			}
			synctest.Wait()
			if dialed.Load() != want {
				t.Errorf("dialed %d of %d peers at once, want %d", dialed.Load(), size, want)
			}
			began := time.Now()
			pool.Open(t.Context(), members)
			synctest.Wait()
			if int(dialed.Load()) != size || time.Since(began) > time.Duration(size)*turnTime {
				t.Errorf("dialed %d of %d peers in %v", dialed.Load(), size, time.Since(began))
			}
		})
	}
}

func TestAReplyDoesNotWaitForATurn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		pool, members, dialed := silentFleet(t, 30)
		for _, m := range members {
			pool.Send(m.ID, &transfer.HeartbeatReply{})
		}
		synctest.Wait()
		if int(dialed.Load()) != len(members) {
			t.Errorf("dialed %d of %d peers", dialed.Load(), len(members))
		}
	})
}

// lateConn reads nothing before a given time.
type lateConn struct {
	net.Conn
	until time.Time
}

func (c lateConn) Read(p []byte) (int, error) {
	time.Sleep(time.Until(c.until))
	return c.Conn.Read(p)
}

func TestASlowHandshakeIsFinishedAndItsConnectionIsShared(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		network := newNetwork()
		serve(t, serverConfig("owner", holding(testPartitions)), network.listen(ownerMember.Peer))
		var dials atomic.Int32
		pool := newPool(t, func(ctx context.Context, addr string) (net.Conn, error) {
			dials.Add(1)
			c, err := network.dial(ctx, addr)
			return lateConn{c, time.Now().Add(3 * connectTimeout / 2)}, err
		})
		pool.SetMembers([]membership.Member{ownerMember})
		c := pool.connTo(ownerMember)
		<-c.tried
		if c.calls.State() != batch.Up {
			t.Fatal("the first attempt failed")
		}
		if _, err := pool.List(t.Context(), ownerMember); err != nil {
			t.Error(err)
		}
		if err := pool.Reach(t.Context(), ownerMember); err != nil {
			t.Error(err)
		}
		if _, err := pool.ExchangeHistory(t.Context(), ownerMember, nil); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("the exchange with a server without reports returned %v", err)
		}
		if dials.Load() != 2 {
			t.Errorf("dialed %d times, want once for gRPC and once for checks", dials.Load())
		}
	})
}

// slowConn delays what it reads, once slow is set.
type slowConn struct {
	net.Conn
	slow *atomic.Bool
}

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.slow.Load() {
		time.Sleep(3 * time.Second)
	}
	return n, err
}

func TestALargeClusterKeepsTheConnectionToASlowPeer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		network := newNetwork()
		serve(t, serverConfig("owner", holding(testPartitions)), network.listen(ownerMember.Peer))
		var dials atomic.Int32
		var slow atomic.Bool
		pool := newPool(t, func(ctx context.Context, addr string) (net.Conn, error) {
			dials.Add(1)
			c, err := network.dial(ctx, addr)
			return slowConn{c, &slow}, err
		})
		_, members, _ := silentFleet(t, 30)
		pool.SetMembers(append(members, ownerMember))
		<-pool.connTo(ownerMember).tried
		slow.Store(true)
		time.Sleep(time.Minute)
		slow.Store(false)
		time.Sleep(5 * time.Second)
		if dials.Load() != 2 {
			t.Errorf("dialed %d times, want once for gRPC and once for checks", dials.Load())
		}
	})
}
