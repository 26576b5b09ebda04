package peerrpc

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// A member's address may pass to a node of another service, which has the same secret and perhaps the same name.
func TestOnlyTheMemberItselfAnswersAtItsAddress(t *testing.T) {
	for name, test := range map[string]struct {
		id      membership.NodeID
		boot    membership.BootID
		answers bool
	}{
		"the member":    {ownerMember.ID, ownerMember.Boot, true},
		"another name":  {"stranger", ownerMember.Boot, false},
		"the same name": {ownerMember.ID, ownerMember.Boot + 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var received, storedRules atomic.Bool
				cfg := serverConfig(test.id, holding(testPartitions))
				cfg.Boot = test.boot
				cfg.Receive = func(membership.NodeID, membership.BootID, transfer.Message) { received.Store(true) }
				cfg.StoreRules = func(context.Context, membership.NodeID) error {
					storedRules.Store(true)
					return nil
				}
				p := newPairWith(t, cfg)
				p.pool.SetMembers([]membership.Member{ownerMember})

				_, checkErr := p.check(tokens(t, 5), "key", 1, time.Second)
				connectErr := p.pool.Connect(t.Context(), ownerMember.ID, ownerMember.Boot)
				_ = p.pool.StoreRules(t.Context(), ownerMember)
				p.pool.Send(ownerMember.ID, &transfer.Members{})
				synctest.Wait()

				for what, happened := range map[string]bool{
					"decided a check": checkErr == nil, "counted as reachable": connectErr == nil,
					"fetched rules": storedRules.Load(), "received a transfer message": received.Load(),
				} {
					if happened != test.answers {
						t.Errorf("the node has %s: %v", what, happened)
					}
				}
			})
		})
	}
}

// A sidecar closes the connections that it has accepted after a crash, but also during a network partition.
func TestAClosedConnectionProvesNeitherLifeNorACrash(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		cfg := poolConfig(func(context.Context, string) (net.Conn, error) {
			near, far := net.Pipe()
			far.Close()
			return near, nil
		})
		cfg.Refused = func(id membership.NodeID) { t.Errorf("%s is taken to have crashed", id) }
		pool := NewPool(cfg)
		defer pool.Close()
		pool.SetMembers([]membership.Member{ownerMember})
		pool.Peer(ownerMember.ID)
		pool.Probe(ownerMember.ID)
		if err := pool.Connect(t.Context(), ownerMember.ID, ownerMember.Boot); err == nil {
			t.Error("the member counts as reachable")
		}
		time.Sleep(time.Second)
	})
}
