package peerrpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/overload/recovery"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
)

func TestAPeerThatHasLeftIsNotDialedAgain(t *testing.T) {
	for name, connected := range map[string]bool{"it sends a goaway": true, "it left before the first attempt": false} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				network, logs := newNetwork(), &journal{}
				stop := func() {}
				if connected {
					stop = serve(t, serverConfig("owner", holding(testPartitions)), network.listen(ownerMember.Peer))
				}
				var dials, exits atomic.Int32
				cfg := poolConfig(func(ctx context.Context, addr string) (net.Conn, error) {
					dials.Add(1)
					return network.dial(ctx, addr)
				})
				cfg.Logger = logs.logger()
				cfg.HasLeft = func(membership.Member) bool { return !connected }
				cfg.Exited = func(id membership.NodeID, boot membership.BootID) {
					if id == ownerMember.ID && boot == ownerMember.Boot {
						exits.Add(1)
					}
				}
				pool := NewPool(cfg)
				defer pool.Close()
				pool.SetMembers([]membership.Member{ownerMember})
				<-pool.connTo(ownerMember).tried
				before := dials.Load()
				stop()
				time.Sleep(10 * time.Second)
				if told := logs.take(); dials.Load() != before || exits.Load() != 1 || told != "" {
					t.Errorf("%d more dials and %d exits, want 0 and 1; the log has %q", dials.Load()-before, exits.Load(), told)
				}
			})
		})
	}
}

func TestRedialsShareTheBudget(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		cfg := poolConfig(func(context.Context, string) (net.Conn, error) {
			dials.Add(1)
			return nil, errors.New("no route to host")
		})
		cfg.Redials = recovery.Calls{Budget: new(recovery.Budget), Now: wall}
		cfg.Redials.Budget.SetStarved(wall(), true)
		pool := NewPool(cfg)
		defer pool.Close()
		var members []membership.Member
		for i := range 20 {
			members = append(members, membership.Member{ID: membership.NodeID(fmt.Sprint("n", i)), Boot: 1, Peer: fmt.Sprint("n", i, ":1")})
		}
		pool.SetMembers(members)
		pool.Open(t.Context(), members)
		time.Sleep(5 * time.Second)
		dials.Store(0)
		time.Sleep(20 * time.Second)
		if n := dials.Load(); n < 100 || n > 160 {
			t.Errorf("%d dials in 20 s, want 25 from the budget, and one for each peer every 3 to 4 s", n)
		}
	})
}
