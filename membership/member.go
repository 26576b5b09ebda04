// Package membership is internal machinery that defines the types that describe a cluster: its members, their
// states, and the [View] of all members from which a ring is computed.
//
// This package carries no promise of compatibility.
package membership

import (
	"fmt"
	"strconv"
	"strings"
)

// NodeID is the name that the operator gives a node. It is the same after a restart. Rings are
// computed from NodeIDs, so a restarted node owns the same counters as before.
type NodeID string

// BootID identifies one run of a node. A later run has a larger BootID.
type BootID uint64

func (b BootID) String() string { return strconv.FormatUint(uint64(b), 16) }

// State tells whether a node is joining, serving or leaving.
type State uint8

const (
	Joining  State = iota + 1 // a member that owns nothing yet
	Serving                   // in the ring
	Draining                  // about to leave, and handing off its counters
)

func (s State) String() string {
	switch s {
	case Joining:
		return "joining"
	case Serving:
		return "serving"
	case Draining:
		return "draining"
	}
	return "unknown"
}

// Member is the record that a node announces about itself, plus its gossip address.
type Member struct {
	ID    NodeID
	Boot  BootID
	State State
	Seq   uint64 // the announcement's sequence number, which increases with each new state
	Owner bool   // false if the node only forwards checks and never owns a counter
	Peer  string // host:port of its node-to-node gRPC server
	HTTP  string // host:port of its HTTP server; empty if it has none
	Names uint8  // its rules.Names setting
	// Gossip is the node's gossip address (host:port). The node does not announce it; it is the
	// address at which gossip found the node.
	Gossip string
	// Ring identifies the placement by which the node computes its ring. Nodes with different
	// placements would never agree on owners, so they do not join the same cluster.
	Ring uint64
	// Rules identifies the node's rules. It is zero if the node has no rules or does not report them.
	Rules RulesSummary
	// List is the version of the member list that the node has saved. A later list has a higher
	// version. It is 0 if the node has no list or does not report it.
	List uint64
	// Secrets identifies the cluster secrets that the node accepts. Unused slots are 0. If all slots
	// are 0, the node has no secret, or accepts one secret and does not report it.
	Secrets [4]uint32
	// Version is the node's ringlimit version. It is empty if the node does not report it.
	Version string
	// Seed is the seed with which the node hashes counters. It is 0 if the node has no
	// seed yet or does not report it.
	Seed uint64
	// Level says which features the node understands. Each release has the level of the one before, or a higher
	// level.
	Level uint8
	// Zone names the nodes that may fail together with this node, such as an availability zone, a rack or a
	// host. It is empty if the node has no zone or does not report it.
	Zone string
	// Memory is the memory limit that the node has derived from its container, in MiB. It is 0 if the limit
	// was set explicitly, or the node does not report it.
	Memory uint16
	// JoinName is the DNS name through which a node of an elastic cluster finds its members. Nodes with different
	// names belong to different services, and do not form a cluster. It is empty if the node accepts any name.
	JoinName string
	// HomePort is the gossip port that the node wanted, if another process had that port and the node uses free ports
	// instead. It is 0 for all other nodes.
	HomePort uint16
}

// SecretIDs returns the nonzero elements of Secrets as text.
func (m Member) SecretIDs() (ids []string) {
	for _, id := range m.Secrets {
		if id != 0 {
			ids = append(ids, fmt.Sprintf("%08x", id))
		}
	}
	return ids
}

// RulesSummary identifies a node's rules.
type RulesSummary struct {
	Version uint64 // the version of the latest change; 0 if the rules were never changed
	Digest  uint64 // equal for equal rules; 0 if there are none
	File    uint64 // equal on nodes started with equal rule files; 0 if there is none or it is not reported
}

// Rename returns the member with a different ID. A process renames itself when a later process has the
// same name. Both processes are alive and may own counters, so they need different IDs.
func (m Member) Rename() Member {
	m.ID = m.Name() + NodeID(m.suffix())
	return m
}

// Name returns the name that the operator gave the node: its ID without the suffix that Rename adds.
func (m Member) Name() NodeID { return NodeID(strings.TrimSuffix(string(m.ID), m.suffix())) }

func (m Member) suffix() string { return "~" + m.Boot.String() }

// Owns reports whether the member belongs in the ring.
func (m Member) Owns() bool { return m.State == Serving && m.Owner }
