package gossip

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

// remembered holds the addresses in Config.Remembered that are still worth dialing. An address is
// dropped when its member has been found, there or elsewhere: from then on the roster knows whether
// the member left or was lost. This node's own earlier address is dropped when any member has been
// found. The other addresses are dropped rememberLost after that.
type remembered struct {
	self membership.NodeID

	mu      sync.Mutex
	members map[netip.AddrPort]membership.NodeID // the name is empty if it is not known
	since   time.Time                            // when the first other member was found; zero: not yet
}

func newRemembered(cfg *Config) *remembered {
	r := &remembered{self: cfg.Self.Name(), members: map[netip.AddrPort]membership.NodeID{}}
	for _, address := range cfg.remembered() {
		addr := netip.AddrPortFrom(netip.MustParseAddr(address.host).Unmap(), address.port)
		r.members[addr] = cfg.RememberedNames[address.text]
	}
	return r
}

// found notes that another member is at addr.
func (r *remembered) found(m membership.Member, addr netip.AddrPort, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.members, func(a netip.AddrPort, name membership.NodeID) bool {
		return a == addr || name == m.Name() || name == r.self
	})
	if r.since.IsZero() {
		r.since = now
	}
}

// name returns the name of the member at a remembered address, or "" if it is not known.
func (r *remembered) name(addr netip.AddrPort) membership.NodeID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.members[addr]
}

// keep removes the addresses that have been dropped from addrs.
func (r *remembered) keep(addrs []netip.AddrPort, now time.Time) []netip.AddrPort {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.since.IsZero() && now.Sub(r.since) > rememberLost {
		clear(r.members)
	}
	return slices.DeleteFunc(addrs, func(addr netip.AddrPort) bool {
		_, wanted := r.members[addr]
		return !wanted
	})
}
