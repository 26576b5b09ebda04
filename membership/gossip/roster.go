package gossip

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// roster is our own list of members. memberlist's lists contain pointers to live state, and
// reading them in a callback deadlocks. So the callbacks write here, under a lock that is never
// held for long, and signal dirty.
type roster struct {
	name  string        // this node's memberlist name
	dirty chan struct{} // signals a change

	remembered *remembered // has its own lock

	mu   sync.Mutex
	self membership.Member
	live map[string]peer // the other nodes, by memberlist name: one entry for each boot
	lost map[netip.AddrPort]lostNode
	left map[netip.AddrPort]lostNode // the members that left in order

	drained []string // the memberlist names of the latest boots that announced that they are draining
}

// peer is one boot of another node.
type peer struct {
	member membership.Member
	addr   netip.AddrPort // of its gossip
	since  time.Time
}

// lostNode is a node that vanished without leaving. It may be on the other side of a partition,
// and perhaps only we remember its address.
type lostNode struct {
	id   membership.NodeID
	name membership.NodeID // the ID that it gets at a restart
	at   time.Time
}

func newRoster(self membership.Member) *roster {
	return &roster{
		name: nodeName(self), self: self, dirty: make(chan struct{}, 1),
		remembered: new(remembered), live: map[string]peer{}, lost: map[netip.AddrPort]lostNode{},
		left: map[netip.AddrPort]lostNode{},
	}
}

// put records a boot that joined or changed.
func (r *roster) put(name string, m membership.Member, addr netip.AddrPort, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	since := now
	if old, ok := r.live[name]; ok {
		since = old.since
	}
	r.live[name] = peer{m, addr, since}
	if m.State == membership.Draining && !slices.Contains(r.drained, name) {
		r.drained = append(r.drained, name)
		r.drained = r.drained[max(0, len(r.drained)-maxLost):]
	}
	r.remembered.found(m, addr, now)
	isBack := func(a netip.AddrPort, l lostNode) bool { return a == addr || l.id == m.ID }
	maps.DeleteFunc(r.lost, isBack)
	maps.DeleteFunc(r.left, isBack)
	timing.Signal(r.dirty)
}

// remove removes a boot. It remembers the address, unless the node has a successor.
func (r *roster) remove(name string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	gone, ok := r.live[name]
	if !ok {
		return
	}
	delete(r.live, name)
	timing.Signal(r.dirty)
	if gone.member.ID == r.self.ID || r.hasSuccessor(gone) {
		return
	}
	r.forgetOld(now)
	absent := r.lost
	if gone.member.State == membership.Draining {
		absent = r.left
	}
	if len(absent) < maxLost {
		absent[gone.addr] = lostNode{gone.member.ID, gone.member.Name(), now}
	}
}

func (r *roster) hasDrained(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.drained, name)
}

// forgetOld drops the addresses that are not worth dialing any more. The caller holds r.mu.
func (r *roster) forgetOld(now time.Time) {
	maps.DeleteFunc(r.lost, func(_ netip.AddrPort, l lostNode) bool { return now.Sub(l.at) > rememberLost })
	maps.DeleteFunc(r.left, func(_ netip.AddrPort, l lostNode) bool { return now.Sub(l.at) > rememberLeft })
}

func (r *roster) hasSuccessor(gone peer) bool {
	for _, p := range r.live {
		if p.member.ID == gone.member.ID || p.addr == gone.addr {
			return true
		}
	}
	return false
}

// view returns all members, including this node, each with its newest boot.
func (r *roster) view() membership.View {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := []membership.Member{r.self}
	for _, p := range r.live {
		all = append(all, p.member)
	}
	return membership.NewView(all)
}

// setAddr sets the address of our own gossip, once it is known.
func (r *roster) setAddr(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.self.Gossip = addr
}

// announce changes our own announcement, and reports whether that changed anything.
func (r *roster) announce(s membership.State, seq uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if seq < r.self.Seq || seq == r.self.Seq && s == r.self.State {
		return false
	}
	r.self.State, r.self.Seq = s, seq
	timing.Signal(r.dirty)
	return true
}

// update changes what our announcement says beside the state, and reports whether that changed
// anything.
func (r *roster) update(change func(*membership.Member)) bool {
	next := r.announcement()
	change(&next) // may take a lock of the caller's
	r.mu.Lock()
	defer r.mu.Unlock()
	before := r.self
	r.self.Rules = next.Rules
	r.self.List = next.List
	r.self.Secrets = next.Secrets
	r.self.Seed = next.Seed
	r.self.JoinName = next.JoinName
	if r.self == before {
		return false
	}
	timing.Signal(r.dirty)
	return true
}

// has reports whether a boot of a node is a member. This node is one too.
func (r *roster) has(m membership.Member) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := nodeName(m)
	_, found := r.live[name]
	return found || name == r.name
}

func (r *roster) announcement() membership.Member {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.self
}

// alone reports whether there is no other process.
func (r *roster) alone() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.live) == 0
}

// addresses returns the addresses at which the other processes accept joins. It leaves out this node's own home,
// where a third process may have started.
func (r *roster) addresses() map[string]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[string]bool{}
	ownAddr, _ := netip.ParseAddrPort(r.self.Gossip)
	ownHome, _ := homeOf(r.self, ownAddr)
	for _, p := range r.live {
		all[p.addr.String()] = true
		home, ok := homeOf(p.member, p.addr)
		if ok && home != ownHome {
			all[home.String()] = true
		}
	}
	return all
}

// lostAddresses returns the addresses of lost members.
func (r *roster) lostAddresses(now time.Time) []netip.AddrPort {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetOld(now)
	return slices.Collect(maps.Keys(r.lost))
}

// leftAddresses returns the addresses of members that have recently left in order.
func (r *roster) leftAddresses(now time.Time) []netip.AddrPort {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forgetOld(now)
	return slices.Collect(maps.Keys(r.left))
}

// formerMember returns the name of the member that was lost, has left or is remembered at an address, or "".
func (r *roster) formerMember(addr netip.AddrPort) membership.NodeID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return cmp.Or(r.lost[addr].name, r.left[addr].name, r.remembered.name(addr))
}

// otherFamily returns a live member with an address of the other family, IPv6 if is4 is true.
func (r *roster) otherFamily(is4 bool) (peer, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.live {
		if p.addr.Addr().Is4() != is4 {
			return p, true
		}
	}
	return peer{}, false
}

// namesakes returns the other processes with our own name, by memberlist name.
func (r *roster) namesakes() map[string]peer {
	r.mu.Lock()
	defer r.mu.Unlock()
	found := map[string]peer{}
	for name, p := range r.live {
		if p.member.Name() == r.self.Name() {
			found[name] = p
		}
	}
	return found
}

// size returns the number of living members, including this node.
func (r *roster) size() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return 1 + len(r.live)
}
