package nodeapi

import (
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/live"
	"github.com/ringlimit/ringlimit/membership"
)

// Precondition keeps a rule change from overwriting another change that its author has not seen; see
// [live.Precondition].
type Precondition = live.Precondition

// These errors report why a rule change was rejected. An invalid body returns a *[rules.Error]
// instead. A rejected change has no effect.
var (
	ErrPrecondition = live.ErrPrecondition // the rules have changed since the caller read them
	ErrNotFound     = live.ErrNotFound     // there is nothing to delete
	ErrInUse        = live.ErrInUse        // the tier still has clients
	ErrFull         = live.ErrFull         // there are too many tiers, clients and list entries
	ErrAbandoned    = live.ErrAbandoned    // the caller has stopped waiting; see [Precondition]
)

// ErrNoRules is returned for a rule change on a node that has not received its cluster's rules. The
// cluster would treat such a change as older than its own rules.
var ErrNoRules = live.ErrNoRules

// Rules returns the rules that this node enforces. The Set is immutable; a rule change creates a new
// Set.
//
// During a deploy, the Set also has the tiers and rules that Config.Rules adds to the cluster's rules.
// The methods that return rules as JSON or change them see only the cluster's rules.
func (n *Node) Rules() *rules.Set { return n.node.Rules() }

// CountedAttributes implements httpfront.AttributeLister for the active rules.
func (n *Node) CountedAttributes() map[string]string { return n.node.CountedAttributes() }

// RulesSummary returns a summary that identifies this node's rules. Nodes with equal digests have the
// same rules.
func (n *Node) RulesSummary() membership.RulesSummary { return n.node.RulesSummary() }

// RulesETag returns an entity tag for [Node.LimitsJSON], including the quotes.
func (n *Node) RulesETag() string { return n.node.RulesETag() }

// LimitsJSON returns the cluster's rules in the format of GET /v1/limits.
func (n *Node) LimitsJSON() []byte { return n.node.LimitsJSON() }

// TierJSON returns the rules of one tier in the format of GET /v1/limits/{tier}. It returns false if
// there is no such tier.
func (n *Node) TierJSON(tier string) ([]byte, bool) { return n.node.TierJSON(tier) }

// Limits returns a tier's rules as they were written, and their entity tag. It returns false if there
// is no such tier.
func (n *Node) Limits(tier string) (body []byte, etag string, ok bool) {
	return n.node.Limits(tier)
}

// Client returns a client's tier and its own rules as they were written, and their entity tag. It
// returns false if the client has no entry.
func (n *Node) Client(id string) (body []byte, etag string, ok bool) {
	return n.node.Client(id)
}

// Written is the result of writing a tier or client.
type Written struct {
	// Was and Is are the bodies before and after the write, in canonical JSON. A body is nil if the
	// entry did not exist at that point.
	Was, Is []byte
	// ETag is the entity tag of Is. It is empty after a deletion.
	ETag string
	// Name is the name under which the entry is stored. For a client whose key is a secret, it is a
	// hash of the key.
	Name string
	// Confirmation says whether the other nodes have stored the write.
	Confirmation
}

// Confirmation says how far a rule change has spread; see [live.Confirmation].
type Confirmation = live.Confirmation

// PutLimits replaces a tier, or sets one of its rules; see [rules.ParseTierBody]. It returns when
// all members enforce the change and have stored it, but waits for them for at most 3 seconds. A node
// makes one change at a time, so the call may first wait for earlier changes. The
// result's Confirmation says which members are missing. The change survives a restart of all nodes if
// they have data directories.
func (n *Node) PutLimits(tier string, body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutLimits(tier, body, p)
	return Written(w), err
}

// DeleteLimits deletes a tier, which must have no clients or accounts. See [Node.PutLimits] for when the change
// takes effect.
func (n *Node) DeleteLimits(tier string, p Precondition) (Written, error) {
	w, err := n.node.DeleteLimits(tier, p)
	return Written(w), err
}

// PutClient replaces a client's tier and rules. See [Node.PutLimits] for when the change takes effect.
func (n *Node) PutClient(id string, body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutClient(id, body, p)
	return Written(w), err
}

// DeleteClient deletes a client's entry. See [Node.PutLimits] for when the change takes effect.
func (n *Node) DeleteClient(id string, p Precondition) (Written, error) {
	w, err := n.node.DeleteClient(id, p)
	return Written(w), err
}

// Account returns an account's tier, overrides and billing day, and their entity tag. It returns false if the
// account has no entry.
func (n *Node) Account(name string) (body []byte, etag string, ok bool) { return n.node.Account(name) }

// PutAccount replaces an account's entry. See [Node.PutLimits] for when the change takes effect.
func (n *Node) PutAccount(name string, body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutAccount(name, body, p)
	return Written(w), err
}

// DeleteAccount deletes an account's entry. See [Node.PutLimits] for when the change takes effect.
func (n *Node) DeleteAccount(name string, p Precondition) (Written, error) {
	w, err := n.node.DeleteAccount(name, p)
	return Written(w), err
}

// Domain returns the limits of an Envoy domain, and their entity tag. It returns false if there is no
// such domain.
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

// Regions returns the list of regions and its entity tag. It returns false if there is no list.
func (n *Node) Regions() (body []byte, etag string, ok bool) { return n.node.Regions() }

// PutRegions replaces the list of regions in this cluster; see [rules.ParseRegionsBody] and PutLimits.
func (n *Node) PutRegions(body []byte, p Precondition) (Written, error) {
	w, err := n.node.PutRegions(body, p)
	return Written(w), err
}

// DeleteRegions deletes the list of regions; see [Node.PutLimits]. The cluster keeps enforcing only
// its share of global limits.
func (n *Node) DeleteRegions(p Precondition) (Written, error) {
	w, err := n.node.DeleteRegions(p)
	return Written(w), err
}

// ApplyRules atomically writes every tier and client of set that differs from the active rules, and
// returns the changes. Tiers and clients that are not in set stay unchanged. See also [Node.PutLimits]
// and [Node.ConfirmRules].
func (n *Node) ApplyRules(set *rules.Set) (made []rules.Change, err error) {
	return n.node.ApplyRules(set)
}

// ConfigureRules replaces Config.Rules on a running node, for example after the rule file has changed,
// and returns the changes that it made. The difference between the old and the new set, including
// deletions, takes effect on all nodes as with [Node.PutLimits], unless another node has already applied it.
//
// Pass nil if the rules cannot be read at the moment. The node then keeps the active rules, and lets
// the other nodes decide which configured rules to apply.
func (n *Node) ConfigureRules(set *rules.Set) (made []rules.Change, err error) {
	return n.node.ConfigureRules(set)
}

// ConfirmRules waits up to 2 seconds until the other members have stored this node's rules. Call it after
// [Node.ApplyRules] or [Node.ConfigureRules] to learn whether the change is safe; those methods wait too, but only log
// a warning. It can also be called again after a write that was not confirmed.
func (n *Node) ConfirmRules() Confirmation { return n.node.ConfirmRules() }
