package peerrpc

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// New connections take the place of the old ones, and what is under way there is answered.
func TestRenew(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rule := tokens(t, 9)
		p := newPairWith(t, deferringConfig("owner", &deferring{table: knowing(rule), wait: func(*owner.Call) time.Duration { return 10 * time.Millisecond }}))
		synctest.Wait()
		done := make(chan error)
		go func() {
			_, err := p.check(rule, "k", 1, time.Second)
			done <- err
		}()
		synctest.Wait()
		p.pool.Renew(t.Context())
		fresh := p.pool.peer(ownerMember)
		if fresh == p.peer {
			t.Error("the old connection is still in use")
		}
		p.pool.retain([]membership.Member{ownerMember})
		if _, err := p.check(rule, "k", 1, time.Second); err != nil {
			t.Errorf("over the old connection, which the router has: %v", err)
		}
		p.pool.SetMembers([]membership.Member{ownerMember})
		p.pool.Prune()
		if _, err := check(t.Context(), fresh, callOf(rule, "k", 1), within(11*time.Millisecond)); err != nil {
			t.Errorf("over the new connection: %v", err)
		}
		if err := <-done; err != nil {
			t.Errorf("under way on the old connection: %v", err)
		}
		if _, err := p.check(rule, "k", 1, time.Second); !errors.Is(err, forward.ErrAbsent) {
			t.Errorf("over the old connection, afterwards: %v", err)
		}
	})
}

// A peer to which no new connection can be made keeps the old one.
func TestRenewInVain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		rule := tokens(t, 9)
		p := newPair(t, knowing(rule))
		synctest.Wait()
		p.pool.cfg.Token = shows("another")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		p.pool.Renew(ctx)
		if p.pool.peer(ownerMember) != p.peer {
			t.Error("a connection that does not stand is in use")
		}
		if _, err := p.check(rule, "k", 1, time.Second); err != nil {
			t.Errorf("over the old connection: %v", err)
		}
	})
}

// A server parts from who does not renew its connection with TLS: it has to prove anew who it is.
func TestConnectionsEnd(t *testing.T) {
	cfg := anybody()
	bubble.Test(t, func(t *testing.T) {
		rule, n := tokens(t, 9), newNetwork()
		var stranger atomic.Bool
		server, client := serverConfig("owner", knowing(rule)), poolConfig(n.dial)
		server.TLS, client.TLS = cfg, cfg
		server.Admits = func(string) bool { return !stranger.Load() }
		serve(t, server, n.listen("owner:1"))
		pool := NewPool(client)
		defer pool.Close()
		peer := pool.peer(ownerMember)
		time.Sleep(time.Second)
		stranger.Store(true)
		if _, err := check(t.Context(), peer, callOf(rule, "k", 1), within(time.Second)); err != nil {
			t.Errorf("over a connection that stands: %v", err)
		}
		time.Sleep(2 * RenewEvery)
		if _, err := check(t.Context(), peer, callOf(rule, "k", 1), within(time.Second)); !errors.Is(err, forward.ErrAbsent) {
			t.Errorf("a stranger, half an hour later: %v", err)
		}
	})
}
