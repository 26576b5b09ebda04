// Package roster knows who this process is and which members it sees. It owns the gossip, the node's name and
// addresses, and the secrets, and it describes network faults. It knows nothing about counters.
package roster

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Config is what a Roster needs. Here and in Ports and Peers, the fields without a comment are those of node.Config.
type Config struct {
	Ports *Ports // nil if the node has none
	Peers Peers

	Cluster          string
	Secrets          [][]byte
	PeerCertificates *trust.Certificates

	Life       *lifecycle.Lifecycle
	Background *sync.WaitGroup // counts the Roster's goroutines
	Logger     *slog.Logger
}

// Ports says where a node listens.
type Ports struct {
	Peer, Gossip, Advertise, HTTP string

	Chosen  netip.Addr                // the address that the node has chosen for itself, if no setting names one
	Machine func() ownaddress.Machine // has the addresses that the node could choose instead

	Listen     func(network, address string) (net.Listener, error)
	TuneGossip func(*gossip.Config)
}

// Peers says where a node looks for other members.
type Peers struct {
	Join        []string
	JoinTimeout time.Duration

	Name         string // the only entry of Join, if it is a DNS name
	Elastic      bool   // a platform lists the nodes under Name
	FirstProcess string // the gossip address of the process that has this node's ports, or ""

	Lookup    func(ctx context.Context, host string) ([]string, error)
	LookupSRV func(ctx context.Context, name string) []string // returns the addresses in the name's SRV records
}

// Parts are the parts of a node that need its identity, and are therefore made after its Roster.
type Parts struct {
	Driver Driver
	Pool   Pool
	Server Server
	Host   Host
}

// Driver has the node's state. Package driver documents the methods.
type Driver interface {
	Self() transfer.Record
	GiveUpName()
	Patience() time.Duration
}

// Pool has the connections to other members. Package peerrpc documents the methods.
type Pool interface {
	SetMembers([]membership.Member)
	Rename(membership.NodeID)
	Renew(context.Context)
}

// Server answers on the peer port. Package peerrpc documents the methods.
type Server interface {
	Serve(net.Listener) error
	Rename(membership.NodeID)
}

// Host is the rest of the node.
type Host interface {
	// Rules, List and Seed return what a new gossip has to announce: the node's rules, the members that the node
	// remembers, and its hash seed.
	Rules() membership.RulesSummary
	List() *bootstrap.List
	Seed() uint64
	// HasServed reports whether the node has ever served.
	HasServed() bool
	// Yields is [gossip.Config.KeptOut].
	Yields() bool
	// BeforeView is called while View still returns the previous view.
	BeforeView(membership.View)
	// AfterView is called when View returns the new view, and the pool knows its members.
	AfterView(membership.View)
}
