// Package joining takes a node from its start to serving. It finds the cluster or begins one, waits while a cluster
// keeps the node out, decides whether the node owns counters or stays a spare, and withdraws a node that must not
// serve any longer. It knows the rest of the node only through the interfaces in [Config].
package joining

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/discovery"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/owner/driver"
)

// Config is what a Joiner needs.
type Config struct {
	Settings

	Roster  Roster
	Pool    Pool
	Driver  Driver
	Cluster Cluster
	Host    Host

	Background *sync.WaitGroup // counts the Joiner's goroutines
	Logger     *slog.Logger
}

// Settings are the parts of a node's configuration that affect joining.
type Settings struct {
	NoPorts   bool          // the node runs alone
	Elastic   bool          // a platform decides how many nodes the cluster has
	Listed    bool          // one DNS name lists the nodes, and Expect is 0; true of every elastic cluster
	Addresses []string      // the join addresses
	Expect    int           // how many owners a new cluster needs, or 0 if that is not configured
	SplitWait time.Duration // see [bootstrap.Situation]
	// LacksSecret says that the join addresses may lead to other machines, and that the node has no secret.
	LacksSecret bool
	// Probe asks a host by other means than gossip whether a node serves there. It may be nil.
	Probe func(ctx context.Context, host string) (serves bool, err error)
}

// Roster knows this node, and looks for the other members. Package roster documents the methods.
type Roster interface {
	Me() membership.Member
	GossipAddr() string
	Others() []membership.Member
	Join(context.Context) error
	Search() gossip.Search
	ObserveDiscovery(now time.Time) discovery.Problem
}

// Pool calls other members. Package peerrpc documents the methods.
type Pool interface {
	Open(context.Context, []membership.Member)
	List(context.Context, membership.Member) (bootstrap.List, error)
	Reach(context.Context, membership.Member) error
}

// Driver takes over counters and gives them up. [driver.Driver] documents the methods.
type Driver interface {
	Exchange(ctx context.Context, beside ...membership.Member) error
	Serve(context.Context) error
	Withdraw()
	StepBack()
	Fenced() bool
	Network() *driver.Network
	Patience() time.Duration
}

// Cluster is the cluster in which the node counts. Package merging documents the methods.
type Cluster interface {
	InCluster(membership.Member) bool
	Outnumbered() bool
	AdoptSeed(context.Context)
	AnnounceSeed()
	LearnBirth()
}

// Host is the rest of the node.
type Host interface {
	// LoadDisk reads the counters in the data directory.
	LoadDisk(context.Context)
	// List returns the members that the node remembers.
	List() *bootstrap.List
	// SameDisk returns the nodes that ran on this node's data directory before.
	SameDisk(others []bootstrap.Node) []membership.NodeID
	// StayingMembers returns the other members of this node's cluster that are not stopping.
	StayingMembers() []membership.Member
	// FetchRules gets the rules and the identity of the cluster, and meets the other regions.
	// It fails if the stored rules are damaged and no member has the rules, and with [ErrUnconverted].
	FetchRules(context.Context) error
	// AwaitsConversion reports whether a node of 0.9.0 serves, and still counts under the names of 0.8.0.
	AwaitsConversion() bool
	// AskForBothNames makes such members count under the current names too, if this node's rules have old names.
	AskForBothNames()
	// BeginsWithout is called when the node begins a cluster, with the remembered members that are missing.
	BeginsWithout(missing []string)
	// ProgressChanged is called whenever [Joiner.Progress] may have changed.
	ProgressChanged()
}
