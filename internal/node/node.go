// Package node joins an engine to a cluster. It starts the parts that find the other members,
// keep the rules and move the counters, connects them, and stops them in order. Programs use it
// through package ringlimit.
package node

import (
	"net"
	"net/http"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/fallback/reports"
	"github.com/ringlimit/ringlimit/forward/fallback/sharers"
	"github.com/ringlimit/ringlimit/forward/fallback/shares"
	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/hold/holds"
	"github.com/ringlimit/ringlimit/internal/logging/logonce"
	"github.com/ringlimit/ringlimit/internal/node/budget"
	"github.com/ringlimit/ringlimit/internal/node/joining"
	"github.com/ringlimit/ringlimit/internal/node/lifecycle"
	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/node/remember"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/observe/metrics"
	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/internal/overload/recovery"
	"github.com/ringlimit/ringlimit/internal/region"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/internal/status/history"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/internal/usage/gather"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/disk"
	"github.com/ringlimit/ringlimit/owner/driver"
	"github.com/ringlimit/ringlimit/ring"
)

// Node decides for the counters that it owns and forwards the checks of the others. It
// is safe for concurrent use.
type Node struct {
	*engine.Engine // decides requests
	*usage.View    // reports and resets usage
	*rulebook.Book // reads and changes rules

	handle  Handle
	cfg     Config
	tenancy tenancy
	files   *remember.Files
	cluster *merging.Cluster
	roster  *roster.Roster
	clock   *algorithm.Clock
	nobody  *ring.Ring // of no members

	table      *owner.Table
	fallback   *shares.Table   // counts for on_failure
	planner    *budget.Planner // tells table how much room to keep for a failure
	alarm      *memoryAlarm    // says when table is full
	driver     *driver.Driver
	disk       *disk.Disk // nil without a data directory
	router     *forward.Router
	holds      *holds.Service
	reports    *reports.Queue
	pool       *peerrpc.Pool
	recovery   recovery.Budget // for all that the node repeats
	server     *peerrpc.Server
	regions    *region.Regions
	regionPort net.Listener      // nil: other regions connect to other nodes
	lenders    region.Owners     // for other regions
	seed       *owner.SharedSeed // of the hash of counters; it changes when clusters merge
	rules      *live.Rules
	hiding     *hiding.Policy // of the keys that the rules name
	namer      *rules.Namer   // nil: clients are counted by their keys
	metrics    *metrics.Metrics
	recorder   *watch.Recorder
	gatherer   *gather.Gatherer // for listings and searches

	history       *history.Log
	historyKeeper *history.Keeper

	hadOldNames  bool // only announceRules uses it
	namesWarning logonce.Condition
	fleetAdvice  logonce.Once

	joiner  *joining.Joiner
	sharers *sharers.Tracker
	life    *lifecycle.Lifecycle

	waiting      wait.Loop // the callers of Wait
	openRequests engine.OpenRequests
}

// Name is the node's id: that of its Config, and something longer when a later process
// has taken that.
func (n *Node) Name() string { return string(n.id()) }

func (n *Node) id() membership.NodeID       { return n.roster.ID() }
func (n *Node) me() membership.Member       { return n.roster.Me() }
func (n *Node) others() []membership.Member { return n.roster.Others() }

// PeerAddr is where other nodes send their checks. It is empty if the node has no ports.
func (n *Node) PeerAddr() string { return n.roster.PeerAddr() }

// GossipAddr is what another node gives as Join. It is empty if the node has no ports.
func (n *Node) GossipAddr() string { return n.roster.GossipAddr() }

// Members lists the cluster as this node sees it, itself included.
func (n *Node) Members() []membership.Member { return n.roster.Members() }

// UseSecrets replaces the secrets of a running node, which must have been started with a secret.
func (n *Node) UseSecrets(secrets ...[]byte) error {
	if len(secrets) == 0 {
		return wrong("secret", "no secret is set")
	}
	if err := validSecrets(secrets); err != nil {
		return err
	}
	return wrongIf("secret", n.roster.UseSecrets(secrets))
}

// PartitionInfo says what the nodes do with one part of the counters, as far as this node
// knows.
type PartitionInfo struct {
	Partition int
	Phase     string            // what this node does: none, acquiring, holding, released
	Owner     membership.NodeID // the node that should hold it; empty when none serves
	Holder    membership.NodeID // the node that holds it, as far as this node has heard
	Standby   membership.NodeID // the node to which this node, as holder, gives a replica
	Copied    bool              // this node keeps a replica for the holder
	Seeded    bool              // the standby's replica is complete
}

// Partitions lists all partitions.
func (n *Node) Partitions() []PartitionInfo {
	var all []PartitionInfo
	for p, s := range n.driver.Partitions() {
		all = append(all, PartitionInfo{p, s.Phase.String(), s.Owner, s.Holder, s.Standby, s.Copied, s.Seeded})
	}
	return all
}

// RingFingerprint is the same on nodes that agree on who owns what.
func (n *Node) RingFingerprint() uint64 { return n.driver.Fingerprint() }

// Middleware limits what reaches next.
func (n *Node) Middleware(next http.Handler) http.Handler {
	return httpfront.Middleware(httpfront.Config{Checker: n, Identity: n.cfg.Identity, Logger: n.cfg.Logger})(next)
}

// Unidentified counts a request whose client an HTTP server could not identify.
func (n *Node) Unidentified(reason string) {
	n.metrics.Unidentified(reason)
	n.recorder.Unidentified(reason)
}
