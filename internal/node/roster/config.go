// Package roster knows who this process is and which members it sees. It owns the gossip, the node's name and
// addresses, and the secrets, and it describes network faults. It knows nothing about counters.
package roster

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/transport/ownaddress"
	"github.com/ringlimit/ringlimit/internal/transport/trust"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner/driver"
)

// Config is what a Roster needs. The fields without a comment are those of node.Config.
type Config struct {
	NoPorts                       bool
	Peer, Gossip, Advertise, HTTP string
	Listen                        func(network, address string) (net.Listener, error)
	TuneGossip                    func(*gossip.Config)

	Chosen  netip.Addr                // the address that the node has chosen for itself, if no setting names one
	Machine func() ownaddress.Machine // has the addresses that the node could choose instead

	Join         []string
	JoinTimeout  time.Duration
	JoinName     string // the only entry of Join, if it is a DNS name
	Elastic      bool   // a platform lists the nodes under JoinName
	FirstProcess string // the gossip address of the process that has this node's ports, or ""
	Lookup       func(ctx context.Context, host string) ([]string, error)
	LookupSRV    func(ctx context.Context, name string) []string // returns the addresses in the name's SRV records

	Cluster          string
	Secrets          [][]byte
	PeerCertificates *trust.Certificates

	Life   *lifecycle.Lifecycle
	Now    func() int64 // the driver's clock
	Logger *slog.Logger
}

// Parts are the parts of a node that need its identity, and are therefore made after its Roster.
type Parts struct {
	Driver *driver.Driver
	Pool   *peerrpc.Pool
	Server *peerrpc.Server

	// Rules, List and Seed return what a new gossip has to announce: the node's rules, the members that the node
	// remembers, and its hash seed.
	Rules func() membership.RulesSummary
	List  func() *bootstrap.List
	Seed  func() uint64

	HasServed func() bool // the node has served at some time
	Yields    func() bool // see [gossip.Config.KeptOut]

	BeforeView   func(membership.View) // is called while View still returns the previous view
	AfterView    func(membership.View) // is called when View returns the new view, and the pool knows its members
	AfterMissing func()                // is called when the result of WithMissing has changed
}
