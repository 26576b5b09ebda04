package roster

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/node/discovery"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// A Roster has the identity of one node and its view of the cluster. It is safe for concurrent use once StartGossip has returned.
type Roster struct {
	cfg     Config
	parts   Parts
	secrets *secrets

	self       membership.Member // name, boot and addresses; its state is the driver's
	ignored    chan struct{}     // signals that the other members remember a later process; see giveUpName
	superseded atomic.Bool       // a later process has taken the name; see Me

	gossip         atomic.Pointer[gossip.Gossip] // another one after a change of names
	view           atomic.Pointer[membership.View]
	poolView       atomic.Pointer[membership.View] // like view, but stored before the pool learns the members' addresses
	announcements  chan announcement               // only the latest announcement is gossiped
	missingChanged chan struct{}                   // signals that other members are missing

	peer      net.Listener // the first peer port; nil if the node has no ports
	own       atomic.Pointer[ownAddresses]
	readdress chan netip.Addr // has the address that the node should move to
	discovery discovery.Watch
	doubtsDNS atomic.Bool // see lookup
}

// New returns a Roster that knows no members. Call OpenPeerPort, Identify, Connect, StartGossip, Run and ServePeers, in that order.
func New(cfg Config) *Roster {
	r := &Roster{
		cfg:            cfg,
		secrets:        newSecrets(cfg.Secrets),
		announcements:  make(chan announcement, 1),
		missingChanged: make(chan struct{}, 1),
		readdress:      make(chan netip.Addr, 1),
		ignored:        make(chan struct{}, 1),
	}
	r.own.Store(new(ownAddresses))
	return r
}

// Identify sets the node's own record.
func (r *Roster) Identify(self membership.Member) {
	r.self = self
	r.self.Secrets = r.secrets.ids()
}

// Connect gives the Roster the parts that it keeps informed.
func (r *Roster) Connect(parts Parts) { r.parts = parts }

// StartGossip opens the gossip port.
func (r *Roster) StartGossip() error {
	g, err := gossip.Start(r.gossipConfig())
	if err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "gossip: "))
	}
	r.gossip.Store(g)
	r.cfg.Life.OnClose(r.CloseGossip)
	own := *r.own.Load()
	own.gossipBind = WithPortOf(own.gossipBind, g.Addr()) // the same, should it have to start again
	r.own.Store(&own)
	return nil
}

// Run adopts the first view, and starts the goroutines, which end with ctx.
func (r *Roster) Run(ctx context.Context) {
	r.adopt(<-r.gossip.Load().Views()) // there is one at once
	r.cfg.Life.Background().Go(func() { r.followMembers(ctx) })
	r.cfg.Life.Background().Go(func() { r.renewConnections(ctx) })
	r.cfg.Life.Background().Go(func() { r.gossipAnnouncements(ctx) })
	r.cfg.Life.Background().Go(func() { r.followMissing(ctx) })
}

// Original returns the node's record as Identify has set it.
func (r *Roster) Original() membership.Member { return r.self }

// Gossip returns the current gossip, or nil before StartGossip.
func (r *Roster) Gossip() *gossip.Gossip { return r.gossip.Load() }

// Join looks for members with the current gossip; see [gossip.Gossip.Join].
func (r *Roster) Join(ctx context.Context) error { return r.gossip.Load().Join(ctx) }

// Update changes what gossip says of this node; see [gossip.Gossip.Update].
func (r *Roster) Update(change func(*membership.Member)) error { return r.gossip.Load().Update(change) }

// Search returns how the search for members goes.
func (r *Roster) Search() gossip.Search { return r.gossip.Load().Search() }

// View returns the current view, or nil before Run.
func (r *Roster) View() *membership.View { return r.view.Load() }

// NextView is like View, but changes before the pool learns the members' addresses.
func (r *Roster) NextView() *membership.View { return r.poolView.Load() }

// Discovery returns what the node has observed of DNS.
func (r *Roster) Discovery() *discovery.Watch { return &r.discovery }

// Ignored tells the Roster that the other members remember a later process with this node's name.
func (r *Roster) Ignored() { timing.Signal(r.ignored) }

// ID returns the ID that the node has now, which changes if a later process takes its name.
func (r *Roster) ID() membership.NodeID { return r.Me().ID }

// Me returns the node's own record, with its current ID and addresses.
func (r *Roster) Me() membership.Member {
	self := r.self
	if own := r.own.Load(); own.listener != nil {
		self.Peer, self.HTTP = own.peer, own.http
	}
	if r.superseded.Load() {
		return self.Rename()
	}
	return self
}

// PeerAddr is where other nodes send their checks. It is empty if the node has no ports.
func (r *Roster) PeerAddr() string { return r.own.Load().peer }

// GossipAddr is what another node gives as Join. It is empty if the node has no ports.
func (r *Roster) GossipAddr() string { return r.gossip.Load().Addr() }

// Members lists the cluster as this node sees it, itself included.
func (r *Roster) Members() []membership.Member {
	if v := r.view.Load(); v != nil {
		return v.Members
	}
	return nil
}

// Others lists the other members.
func (r *Roster) Others() []membership.Member {
	self := r.ID()
	return slices.DeleteFunc(slices.Clone(r.Members()), func(m membership.Member) bool { return m.ID == self })
}

// isSecondProcess reports whether a member is a forwarder or a spare on free ports, on this node's host.
func (r *Roster) isSecondProcess(m membership.Member) bool {
	own, _, _ := net.SplitHostPort(r.GossipAddr())
	host, _, _ := net.SplitHostPort(m.Gossip)
	return host == own && (!m.Owner || m.HomePort != 0 && !m.Owns())
}

// OtherInstances returns the other members, except second processes. Those find this node even if DNS or the
// network fails, so they say nothing about the other instances.
func (r *Roster) OtherInstances() []membership.Member {
	return slices.DeleteFunc(r.Others(), r.isSecondProcess)
}
