package gossip

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// A member that came back at another address is not dialed at the old one, nor is one that came back and left.
// Neither is this node's own earlier address.
func TestRememberedMembersThatAreFound(t *testing.T) {
	withWorld(t, func(w *world) {
		for i := 5; i <= 7; i++ {
			w.net.Vacate(addr(i))
		}
		n := w.start(1, joinBy(), func(c *Config) {
			c.Remembered = []string{addr(2), addr(5), addr(6), addr(7)}
			c.RememberedNames = map[string]membership.NodeID{addr(2): "n2", addr(5): "n3", addr(6): "n6", addr(7): "n1"}
		})
		leaving, moved := w.start(2), w.start(3)
		for _, joining := range []*node{leaving, moved, n} {
			if err := joinFor(joining, 10*time.Second); err != nil {
				t.Fatal(err)
			}
		}
		if err := leaving.Leave(context.Background()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if got := slices.Collect(maps.Keys(n.Search().Errors)); !slices.Equal(got, []string{addr(6)}) {
			t.Errorf("dials %v, want only %s", got, addr(6))
		}
	})
}

func TestAMemberThatLeftIsDialedDuringADNSOutage(t *testing.T) {
	withWorld(t, func(w *world) {
		noSuchHost := func(c *Config) {
			c.Lookup = func(context.Context, string) ([]string, error) {
				return nil, &net.DNSError{Err: "no such host", IsNotFound: true}
			}
		}
		staying := w.start(1, joinBy("nodes.example"), noSuchHost)
		leaving := w.start(3, joinBy(addr(1)))
		for _, n := range []*node{leaving, staying} {
			if err := joinFor(n, 10*time.Second); err != nil {
				t.Fatal(err)
			}
		}
		if err := leaving.Leave(context.Background()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if _, dialed := staying.Search().Errors[addr(3)]; !dialed {
			t.Errorf("dials only %v", staying.Search().Errors)
		}
		time.Sleep(rememberLeft)
		if _, dialed := staying.Search().Errors[addr(3)]; dialed {
			t.Errorf("still dials the member after %v", rememberLeft)
		}
	})
}

func TestRememberedAddressesExpire(t *testing.T) {
	r, now := newRemembered(&Config{Self: member("n1"), Remembered: []string{addr(2)}}), time.Now()
	dialed := func(at time.Time) bool {
		return len(r.keep([]netip.AddrPort{netip.MustParseAddrPort(addr(2))}, at)) > 0
	}
	if !dialed(now.Add(2 * rememberLost)) {
		t.Error("a node that has found nobody gives up")
	}
	r.found(member("n3"), netip.MustParseAddrPort(addr(3)), now)
	if !dialed(now.Add(rememberLost)) || dialed(now.Add(rememberLost+time.Second)) {
		t.Errorf("the address is not dialed for exactly %v", rememberLost)
	}
}
