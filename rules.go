package ringlimit

import (
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/rules/live"
)

// Precondition prevents that a change of rules overwrites one that its author has not
// seen; see [live.Precondition].
type Precondition = live.Precondition

// Why a change of rules was refused, besides a *[rules.Error] for a bad body. Then
// nothing has changed.
var (
	ErrPrecondition = live.ErrPrecondition // the rules are not those that the caller has seen
	ErrNotFound     = live.ErrNotFound     // there is nothing to delete
	ErrInUse        = live.ErrInUse        // clients are in the tier
	ErrFull         = live.ErrFull         // too many tiers and clients
)

// ErrNoRules is returned for a change of rules at a node that could not get the rules of
// its cluster. The cluster would take the change for an older one than its own.
var ErrNoRules = live.ErrNoRules

// Rules are the rules that this node enforces. A change makes another Set.
func (n *Node) Rules() *rules.Set { return n.node.Rules() }

// RulesSummary identifies the rules that this node has. Nodes with equal digests have the
// same rules.
func (n *Node) RulesSummary() membership.RulesSummary { return n.node.RulesSummary() }

// RulesETag is an entity tag for all rules together, quotes included.
func (n *Node) RulesETag() string { return n.node.RulesETag() }

// LimitsJSON returns the rules in force, as GET /v1/limits shows them.
func (n *Node) LimitsJSON() []byte { return n.node.LimitsJSON() }

// TierJSON returns the rules of one tier, as GET /v1/limits/{tier} shows them, or false if
// there is no such tier.
func (n *Node) TierJSON(tier string) ([]byte, bool) { return n.node.TierJSON(tier) }

// Limits returns a tier's rules as they were written, and their entity tag, or false if
// there is no such tier.
func (n *Node) Limits(tier string) (body []byte, etag string, ok bool) {
	return n.node.Limits(tier)
}

// Client returns a client's tier and its own rules as they were written, and their entity
// tag, or false if the client has no entry.
func (n *Node) Client(id string) (body []byte, etag string, ok bool) {
	return n.node.Client(id)
}

// Written is one write of a tier or client.
type Written struct {
	Was, Is []byte // the bodies before and after it, in canonical JSON; nil: not there
	ETag    string // of Is; empty after a deletion
	Name    string // under which it is kept: for a client whose key is a secret, a hash of that
}

// PutLimits replaces a tier, or sets one rule of it; see [rules.ParseTierBody]. The change
// is in force on this node at once, and on the others as soon as gossip has told them,
// usually within a second. It is kept when all nodes restart, if they have data
// directories.
func (n *Node) PutLimits(tier string, body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutLimits(tier, body, p)
	return Written(w), err
}

// DeleteLimits deletes a tier. No client may be in it. See PutLimits.
func (n *Node) DeleteLimits(tier string, p Precondition) (Written, error) {
	w, err := n.node.DeleteLimits(tier, p)
	return Written(w), err
}

// PutClient replaces a client's tier and rules; see PutLimits.
func (n *Node) PutClient(id string, body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutClient(id, body, p)
	return Written(w), err
}

// DeleteClient deletes a client's entry; see PutLimits.
func (n *Node) DeleteClient(id string, p Precondition) (Written, error) {
	w, err := n.node.DeleteClient(id, p)
	return Written(w), err
}

// Domain returns the limits for Envoy's requests that name the domain, and their entity tag, or false
// if there is no such domain.
func (n *Node) Domain(name string) (body []byte, etag string, ok bool) { return n.node.Domain(name) }

// PutDomain replaces a domain; see [rules.ParseDomainBody] and PutLimits.
func (n *Node) PutDomain(name string, body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutDomain(name, body, p)
	return Written(w), err
}

// DeleteDomain deletes a domain; see PutLimits.
func (n *Node) DeleteDomain(name string, p Precondition) (Written, error) {
	w, err := n.node.DeleteDomain(name, p)
	return Written(w), err
}

// Regions returns the list of regions and its entity tag, or false if there is none.
func (n *Node) Regions() (body []byte, etag string, ok bool) { return n.node.Regions() }

// PutRegions replaces the list of regions in this cluster; see [rules.ParseRegionsBody] and PutLimits.
func (n *Node) PutRegions(body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutRegions(body, p)
	return Written(w), err
}

// DeleteRegions deletes the list of regions; see PutLimits. The cluster keeps its part of global limits.
func (n *Node) DeleteRegions(p Precondition) (Written, error) {
	w, err := n.node.DeleteRegions(p)
	return Written(w), err
}

// ApplyRules writes each tier and client of set that differs from the rules in force, all
// of them or none; see PutLimits. Tiers and clients that set lacks stay as they are. It
// returns the changes. See also ConfigureRules.
func (n *Node) ApplyRules(set *rules.Set) (made []rules.Change, err error) {
	return n.node.ApplyRules(set)
}

// ConfigureRules takes set in the place of Config.Rules on a running node, as for a rule file
// that has changed. What differs between the two is in force at once, on all nodes, deletions
// included, unless another node has applied it already. It returns the changes. nil means that
// the rules cannot be read at present: the node goes on with those in force, and leaves it to
// the others which are to be applied.
func (n *Node) ConfigureRules(set *rules.Set) (made []rules.Change, err error) {
	return n.node.ConfigureRules(set)
}
