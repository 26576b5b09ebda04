// Package roster knows who this process is and which members it sees. It owns the gossip, the node's
// name and addresses, and the secrets. It knows nothing about counters.
package roster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/node/discovery"
	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/driver"
)

// Config has the settings of a node that a Roster needs. The fields without a comment are those of node.Config.
type Config struct {
	Name, Cluster                 string
	Peer, Gossip, Advertise, HTTP string
	Join                          []string
	JoinTimeout                   time.Duration
	NoPorts, Elastic, Forwarder   bool
	Secrets                       [][]byte
	PeerCertificates              *trust.Certificates

	JoinName     string     // the only entry of Join, if it is a DNS name
	FirstProcess string     // the gossip address of the process that has this node's ports, or ""
	Chosen       netip.Addr // the address that the node has chosen for itself, if no setting names one

	Lookup     func(ctx context.Context, host string) ([]string, error)
	LookupSRV  func(ctx context.Context, name string) []string
	Machine    func() ownaddress.Machine
	Listen     func(network, address string) (net.Listener, error)
	TuneGossip func(*gossip.Config)

	Life       *lifecycle.Lifecycle
	Background *sync.WaitGroup
	Logger     *slog.Logger
}

// Parts are the parts of a node that are made after its Roster.
type Parts struct {
	Driver *driver.Driver
	Pool   *peerrpc.Pool
	Server *peerrpc.Server
	Place  *owner.Place

	Rules     func() membership.RulesSummary
	List      func() *bootstrap.List
	HasServed func() bool
	Yields    func() bool // see gossip.Config.KeptOut

	// BeforeView is called while View still returns the previous view, and AfterView when the pool knows the new view.
	BeforeView, AfterView func(membership.View)
}

// A Roster is safe for concurrent use once it has started.
type Roster struct {
	cfg     Config
	parts   Parts
	secrets *secrets

	self       membership.Member // name, boot and addresses; its state is the driver's
	ignored    chan struct{}     // signals that the other members remember a later process; see giveUpName
	superseded atomic.Bool       // a later process has taken the name; see Me

	gossip        atomic.Pointer[gossip.Gossip] // another one after a change of names
	view          atomic.Pointer[membership.View]
	poolView      atomic.Pointer[membership.View] // like view, but stored before the pool learns the members' addresses
	announcements chan announcement               // only the latest announcement is gossiped

	peer      net.Listener // the first peer port; nil with Config.NoPorts
	own       atomic.Pointer[ownAddresses]
	readdress chan netip.Addr // has the address that the node should move to
	discovery discovery.Watch
	doubtsDNS atomic.Bool // see lookup
}

// New returns a Roster that knows no members. Call OpenPeerPort, Identify, Connect, StartGossip and Run, in that order.
func New(cfg Config) *Roster {
	r := &Roster{
		cfg:           cfg,
		secrets:       newSecrets(cfg.Secrets),
		announcements: make(chan announcement, 1),
		readdress:     make(chan netip.Addr, 1),
		ignored:       make(chan struct{}, 1),
	}
	r.own.Store(new(ownAddresses))
	return r
}

// Identify sets the node's own record.
func (r *Roster) Identify(self membership.Member) {
	r.self = self
	r.self.TLS, r.self.Secrets = r.PeerTLS() != nil, r.secrets.ids()
}

// Connect gives the Roster the parts that it has to keep informed.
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
	r.cfg.Background.Go(func() { r.followMembers(ctx) })
	r.cfg.Background.Go(func() { r.renewConnections(ctx) })
	r.cfg.Background.Go(func() { r.gossipAnnouncements(ctx) })
	r.cfg.Background.Go(func() { r.servePeers(r.peer) })
}

// Original returns the node's record as Identify has set it.
func (r *Roster) Original() membership.Member { return r.self }

// Gossip returns the current gossip, or nil before StartGossip.
func (r *Roster) Gossip() *gossip.Gossip { return r.gossip.Load() }

// View returns the current view, or nil before Run.
func (r *Roster) View() *membership.View { return r.view.Load() }

// NextView is like View, but changes before the pool learns the members' addresses.
func (r *Roster) NextView() *membership.View { return r.poolView.Load() }

// Discovery returns what the node has observed of DNS.
func (r *Roster) Discovery() *discovery.Watch { return &r.discovery }

// ListenAddr returns the address of the first peer port. The node must have ports.
func (r *Roster) ListenAddr() net.Addr { return r.peer.Addr() }

// Ignored says that the other members remember a later process with this node's name.
func (r *Roster) Ignored() { signal(r.ignored) }

func (r *Roster) ID() membership.NodeID { return r.Me().ID }

// Me is which member this process is.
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

// isSecondProcess reports whether a member is a forwarder on this node's host.
func (r *Roster) isSecondProcess(m membership.Member) bool {
	own, _, _ := net.SplitHostPort(r.GossipAddr())
	host, _, _ := net.SplitHostPort(m.Gossip)
	return !m.Owner && host == own
}

// OtherInstances returns the other members, except second processes. Those find this node even if DNS or the
// network fails, so they say nothing about the other instances.
func (r *Roster) OtherInstances() []membership.Member {
	return slices.DeleteFunc(r.Others(), r.isSecondProcess)
}

// signal wakes the reader of c, unless it is to wake up anyway.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
