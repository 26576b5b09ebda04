package gossip

import (
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// A node on free ports cannot move to its home port later, because the members know it by its address. But join addresses
// name the home port. So the node also accepts joins there, as soon as the other process has released that port.

const (
	// claimHomeEvery is how often a node tries to open its home port.
	claimHomeEvery = 200 * time.Millisecond
	// A node that begins to serve tries every hastyClaimEvery, for hastyClaimTime. The other process is about to end, and
	// the process of the next deploy must not get the port: it would find no member there, and might begin a second cluster.
	hastyClaimEvery = 5 * time.Millisecond
	hastyClaimTime  = 30 * time.Second
)

// homeOf returns the address at which a member accepts joins besides addr, or will accept them. A forwarder has no such
// address, because it would keep the port from a process that owns counters.
func homeOf(m membership.Member, addr netip.AddrPort) (home netip.AddrPort, ok bool) {
	return netip.AddrPortFrom(addr.Addr(), m.HomePort), m.Owner && m.HomePort != 0
}

// isOwnAddress reports whether this node answers at addr.
func (g *Gossip) isOwnAddress(addr netip.AddrPort) bool {
	home, _ := homeOf(g.cfg.Self, g.addr)
	return addr == g.addr || addr == home && g.hasHome.Load()
}

// claimHome waits until the home port is free, and accepts joins there until the node is closed.
func (g *Gossip) claimHome() {
	lastJoining := time.Now()
	for pause := claimHomeEvery; timing.Sleep(g.ctx, pause) == nil && !g.left.Load(); {
		transport, err := g.openHome()
		if err == nil {
			g.hasHome.Store(true)
			g.cfg.Logger.Info("the default gossip port has become free, so this node also accepts new members there", "port", g.cfg.Self.HomePort)
			g.acceptAtHome(transport)
			return
		}
		pause = claimHomeEvery
		if g.roster.announcement().State == membership.Joining {
			lastJoining = time.Now()
		} else if time.Since(lastJoining) < hastyClaimTime {
			pause = hastyClaimEvery
		}
	}
}

func (g *Gossip) openHome() (memberlist.Transport, error) {
	port := g.cfg.Self.HomePort
	if g.cfg.ListenAtHome != nil {
		return g.cfg.ListenAtHome(netip.AddrPortFrom(g.addr.Addr(), port).String())
	}
	return openSockets(g.bindAddr.AsSlice(), int(port), newLogger(g.delegate.refusals, g.cfg.Patience))
}

// acceptAtHome passes the transport's streams to the gate, and shuts the transport down when the node is closed.
func (g *Gossip) acceptAtHome(transport memberlist.Transport) {
	down := make(chan struct{})
	go func() {
		defer close(down)
		<-g.ctx.Done()
		_ = transport.Shutdown() // it only closes sockets
	}()
	for {
		select {
		case c := <-transport.StreamCh():
			go g.gate.admit(c)
		case <-transport.PacketCh(): // meant for the process that had the port
		case <-down:
			return
		}
	}
}
