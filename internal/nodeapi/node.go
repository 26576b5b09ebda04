package nodeapi

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
)

// Request is the input of a check; see [limit.Request].
type Request = limit.Request

// CallerLimit is a limit that a request brings along; see [limit.CallerLimit].
type CallerLimit = limit.CallerLimit

// Verdict is the result of a check; see [limit.Verdict].
type Verdict = limit.Verdict

// Node is one member of a cluster. It decides checks for the counters that it owns, and forwards other
// checks to their owners. It is safe for concurrent use.
type Node struct {
	node *node.Node
	log  *slog.Logger
}

// Name returns the node's id in the cluster. The id is Config.Name, with a suffix if another process
// was later started under the same name; see [Node.Warnings].
func (n *Node) Name() string { return n.node.Name() }

// PeerAddr returns the address to which other nodes send their checks.
func (n *Node) PeerAddr() string { return n.node.PeerAddr() }

// RegionAddr returns the address on which the node listens for other regions, or "" if it does not
// listen for them.
func (n *Node) RegionAddr() string { return n.node.RegionAddr() }

// GossipAddr returns the address that other nodes can put in Config.Join to join this node.
func (n *Node) GossipAddr() string { return n.node.GossipAddr() }

// Ready returns nil if requests may be sent to the node, and an error otherwise, for example while the
// node drains. A node becomes ready when it is serving (see [Node.Serving]). It also becomes ready
// after a long search for other nodes, because they may be waiting for it to be ready. A forwarder
// becomes ready when it has found a node that owns counters.
//
// A node stays ready when it loses contact with the other nodes or takes over more counters. It keeps
// answering, using on_failure if necessary.
// See [Node.Withdrawn] for a stricter probe.
func (n *Node) Ready() error { return exceptNetworkFault(n.node.Ready()) }

// Serving returns nil once the node has joined a cluster and taken over the counters that it owns.
// Until then, the error describes what the node is waiting for, and on_failure decides checks: a
// waiting node allows its share of each limit. See also [Node.Begin].
//
// Later network faults do not change the result. [Node.Partitioned] reports them.
func (n *Node) Serving() error { return exceptNetworkFault(n.node.Serving()) }

// Members returns the cluster members that this node knows, including the node itself.
func (n *Node) Members() []membership.Member { return n.node.Members() }

// Status collects reports from all members: problems, the most-denied clients, and clients near their
// limits. It takes up to 1.5 seconds if a member does not answer.
func (n *Node) Status(ctx context.Context) status.Cluster { return n.node.Status(ctx) }

// UseSecrets replaces the secrets of a running node. The node must have been started with a secret.
//
// To rotate the secret, first give every node both secrets, with the new secret first. When
// [Node.Members] shows that all members accept the new secret, give every node only the new secret. A
// node uses the first secret that every live member accepts. If you remove a secret while it is the
// only one that another member accepts, the node keeps using it until that changes.
func (n *Node) UseSecrets(secrets ...[]byte) error {
	if len(secrets) == 0 {
		return wrong("secret", "no secret is set")
	}
	if err := validSecrets(secrets); err != nil {
		return err
	}
	return wrongIf("secret", n.node.UseSecrets(secrets))
}

// Warnings returns problems that an operator should fix even though the node is ready. It reports that
// the node is not serving yet, and lists the addresses of other processes that use the node's name.
// Each such process counts as a separate member. When one of them restarts, a different process gets
// the name, and counters move unnecessarily.
func (n *Node) Warnings() []string { return n.node.Warnings() }

// Middleware limits the requests that reach next. It answers denied requests with status 429, and with
// the headers and body described in docs/reference/gateways.md.
func (n *Node) Middleware(next http.Handler) http.Handler { return n.node.Middleware(next) }

// An HTTP server of this node tells it of requests that it cannot identify.
var _ httpfront.Observer = (*Node)(nil)

// Unidentified counts a request whose client an HTTP server could not identify; see
// [httpfront.Observer].
func (n *Node) Unidentified(reason string) { n.node.Unidentified(reason) }

// CallerRejected counts a request that a server in front of the node rejected for a missing or wrong token or
// certificate. The count shows in [Node.Status] and in the metrics.
func (n *Node) CallerRejected() { n.node.CallerMistake(status.WrongCredentials) }

// CallerMistake counts a connection or request that a server in front of the node could not check, because its caller
// is misconfigured. The count shows in [Node.Status].
func (n *Node) CallerMistake(mistake status.Mistake) { n.node.CallerMistake(mistake) }

// PartitionInfo describes one ring partition as this node sees it. The information about other nodes
// may be out of date.
type PartitionInfo struct {
	Partition int
	// Phase is this node's state for the partition: none, acquiring, holding or released.
	Phase string
	// Owner is the node that should hold the partition. It is empty if no node is serving.
	Owner membership.NodeID
	// Holder is the node that holds the partition, as far as this node knows.
	Holder membership.NodeID
	// Standby is the node to which this node replicates the partition, if this node holds it.
	Standby membership.NodeID
	// Copied reports whether this node keeps a replica for the holder.
	Copied bool
	// Seeded reports whether the standby's replica is complete.
	Seeded bool
}

// Partitions returns the state of every ring partition.
func (n *Node) Partitions() []PartitionInfo {
	var all []PartitionInfo
	for _, p := range n.node.Partitions() {
		all = append(all, PartitionInfo(p))
	}
	return all
}

// RingFingerprint returns a value that is equal on nodes that agree on the owners of all partitions.
func (n *Node) RingFingerprint() uint64 { return n.node.RingFingerprint() }
