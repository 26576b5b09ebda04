package node

import (
	"cmp"
	"context"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/rules/live"
)

// Rules is what this node enforces.
func (n *Node) Rules() *rules.Set { return n.rules.Set() }

// CountedAttributes implements httpfront.AttributeLister.
func (n *Node) CountedAttributes() map[string]string { return n.Rules().CountedAttributes() }

// fetchRules gets the rules and the identity of the cluster that this node is about to serve in, and
// meets the other regions.
func (n *Node) fetchRules(ctx context.Context) error {
	if err := n.rules.Recover(ctx); err != nil {
		return &StartError{"data-dir", err}
	}
	n.beginRules.Do(func() { n.rules.Begin(ctx) })
	n.learnBirth() // the record comes with the rules
	n.regions.Meet(ctx)
	return nil
}

// RulesSummary tells which rules this node has.
func (n *Node) RulesSummary() membership.RulesSummary { return n.rules.Summary() }

// RulesFile says what became of the rules that this node was configured with, by file or by code:
// applied, waiting, broken, or nothing if there are none; and which nodes they wait for.
func (n *Node) RulesFile() (state string, waitsFor []string) { return n.rules.FileState() }

// RulesETag is an entity tag of all that LimitsJSON has, quotes included.
func (n *Node) RulesETag() string { return n.rules.ETag() }

// LimitsJSON is the cluster's rules, as GET /v1/limits shows them.
func (n *Node) LimitsJSON() []byte { return n.rules.Shared().LimitsJSON() }

// TierJSON is the rules of one tier; false when there is no such tier.
func (n *Node) TierJSON(tier string) ([]byte, bool) { return n.rules.Shared().TierJSON(tier) }

// Limits is a tier's rules as they were written, and their entity tag; false when there
// is no such tier.
func (n *Node) Limits(tier string) (body []byte, etag string, ok bool) {
	return n.rules.Entity(tierOf(tier))
}

// Client is a client's own rules and tier as they were written, and their entity tag;
// false when it has none.
func (n *Node) Client(id string) (body []byte, etag string, ok bool) {
	return n.rules.Entity(n.Rules().EntryOf(id))
}

// Written is one write of a tier or client.
type Written struct {
	Was, Is []byte // the bodies before and after it, in canonical JSON; nil: not there
	ETag    string // of Is; empty after a deletion
	Name    string // under which it is kept: for a client whose key is a secret, a hash of that

	live.Confirmation
}

// PutLimits replaces a tier, or sets one rule of it.
func (n *Node) PutLimits(tier string, body []byte, p live.Precondition) (Written, error) {
	return n.put(tierOf(tier), body, p)
}

// DeleteLimits deletes a tier that no client is in.
func (n *Node) DeleteLimits(tier string, p live.Precondition) (Written, error) {
	return n.delete(tierOf(tier), p)
}

// PutClient replaces a client's tier and rules.
func (n *Node) PutClient(id string, body []byte, p live.Precondition) (Written, error) {
	return n.write(p, func() (Written, error) {
		name, body, err := n.Rules().PlaceClient(id, body)
		if err != nil {
			return Written{}, err
		}
		return n.putHere(name, body, p)
	})
}

// DeleteClient deletes a client's entry.
func (n *Node) DeleteClient(id string, p live.Precondition) (Written, error) {
	return n.write(p, func() (Written, error) { return n.deleteHere(n.Rules().EntryOf(id), p) })
}

// Account returns an account's entry and its entity tag. It returns false if there is none.
func (n *Node) Account(name string) (body []byte, etag string, ok bool) {
	return n.rules.Entity(accountOf(name))
}

// PutAccount replaces an account's entry.
func (n *Node) PutAccount(name string, body []byte, p live.Precondition) (Written, error) {
	return n.put(accountOf(name), body, p)
}

// DeleteAccount deletes an account's entry.
func (n *Node) DeleteAccount(name string, p live.Precondition) (Written, error) {
	return n.delete(accountOf(name), p)
}

func accountOf(name string) rules.EntityName {
	return rules.EntityName{Kind: rules.AccountEntity, Name: name}
}

// ApplyRules puts each tier and client of set that differs from what is in force, all of
// them or none, and returns what has changed.
func (n *Node) ApplyRules(set *rules.Set) (made []rules.Change, err error) {
	_, err = n.commit(nil, func() (err error) {
		if err := cmp.Or(set.CheckNames(n.cfg.Names), n.checkListed(set)); err != nil {
			return err
		}
		made, err = n.rules.Apply(n.forRequests(set))
		return err
	})
	if err != nil || len(made) > 0 {
		n.metrics.RuleChange(err)
	}
	return made, err
}

// ConfigureRules takes set in the place of Config.Rules, and puts what differs between the two,
// unless that was applied already. With nil the configured rules cannot be read.
func (n *Node) ConfigureRules(set *rules.Set) (made []rules.Change, err error) {
	c, err := n.rules.CommitIfChanged(n.unlessStopped(func() (err error) {
		made, err = n.configureHere(set)
		return err
	}))
	n.warnUnlessStored(c)
	return made, err
}

func (n *Node) configureHere(set *rules.Set) (made []rules.Change, err error) {
	if set != nil {
		n.configuring.Lock()
		defer n.configuring.Unlock()
		if err := cmp.Or(set.CheckNames(n.cfg.Names), n.checkListed(set)); err != nil {
			n.rules.Refuse(err)
			return nil, err
		}
		n.configured = set
		set = n.forRequests(set)
	}
	made, err = n.rules.Configure(set)
	if err != nil || len(made) > 0 {
		n.metrics.RuleChange(err)
	}
	return made, err
}

// ConfirmRules waits until the other members have stored the rules of this node.
func (n *Node) ConfirmRules() live.Confirmation { return n.rules.Confirm() }

// commit makes a change on this node, and waits for the other members.
func (n *Node) commit(abandoned <-chan struct{}, change func() error) (live.Confirmation, error) {
	c, err := n.rules.Commit(abandoned, n.unlessStopped(change))
	n.warnUnlessStored(c)
	return c, err
}

// unlessStopped returns a change that fails if the node has stopped.
func (n *Node) unlessStopped(change func() error) func() error {
	return func() error {
		if n.life.State().Stopped() {
			return forward.ErrLeft
		}
		return change()
	}
}

func (n *Node) warnUnlessStored(c live.Confirmation) {
	switch {
	case c.Unconfirmed:
		n.cfg.Logger.Warn("no other node has stored a rule change; it may be lost if this node fails", "unreached_nodes", c.UnreachedNodes)
	case len(c.UnreachedNodes) > 0:
		n.cfg.Logger.Warn("some members have not stored a rule change yet", "unreached_nodes", c.UnreachedNodes)
	}
}

// write commits the change of one entity. A dry run asks the other members only if it has a condition, so that
// previews do not hold up real changes.
func (n *Node) write(p live.Precondition, change func() (Written, error)) (w Written, err error) {
	if p.DryRun && p.IfMatch == "" && p.IfNoneMatch == "" {
		return change()
	}
	write := n.rules.By(p.Author, func() (err error) {
		w, err = change()
		return err
	})
	c, err := n.rules.Commit(p.Abandoned, n.unlessStopped(write))
	w.Confirmation = c
	if !p.DryRun {
		n.warnUnlessStored(c)
		n.metrics.RuleChange(err)
	}
	return w, err
}

func (n *Node) put(name rules.EntityName, body []byte, p live.Precondition) (Written, error) {
	return n.write(p, func() (Written, error) { return n.putHere(name, body, p) })
}

func (n *Node) delete(name rules.EntityName, p live.Precondition) (Written, error) {
	return n.write(p, func() (Written, error) { return n.deleteHere(name, p) })
}

func (n *Node) putHere(name rules.EntityName, body []byte, p live.Precondition) (Written, error) {
	was, is, err := n.rules.Put(name, body, p)
	if err != nil {
		return Written{Name: name.Name}, err
	}
	return Written{Was: was.Body, Is: is.Body, ETag: is.ETag(), Name: name.Name}, nil
}

func (n *Node) deleteHere(name rules.EntityName, p live.Precondition) (Written, error) {
	was, is, err := n.rules.Delete(name, p)
	return Written{Was: was.Body, Is: is.Body, Name: name.Name}, err
}

func tierOf(name string) rules.EntityName {
	return rules.EntityName{Kind: rules.TierEntity, Name: name}
}

func (n *Node) newRules() *live.Rules {
	return live.New(live.Config{
		Node:       n.cfg.Name,
		Initial:    n.forRequests(n.cfg.Rules),
		Empty:      n.forRequests(new(rules.Set)),
		Remembered: n.remembered(),
		Birth:      n.newborn,
		Peers:      rulePeers{n},
		Push:       func(ctx context.Context, to membership.Member) error { return n.pool.StoreRules(ctx, to) },
		Expect:     n.cfg.Expect,
		Now:        time.Now,
		Announce:   n.announceRules,
		Prepare:    (&preparer{node: n, set: new(rules.Set)}).prepare,
		Logger:     n.cfg.Logger,
	})
}

// remembered is the members that this node knew when it ran last. A node without ports waits for none of
// the others.
func (n *Node) remembered() (names []membership.NodeID) {
	if n.cfg.NoPorts {
		return []membership.NodeID{membership.NodeID(n.cfg.Name)}
	}
	for _, m := range n.list.Load().Members {
		names = append(names, m.ID)
	}
	return names
}

// rulePeers is how the rules see the other nodes.
type rulePeers struct{ node *Node }

// Self implements live.Peers.
func (p rulePeers) Self() membership.Member { return p.node.me() }

// Others implements live.Peers.
func (p rulePeers) Others() []membership.Member {
	if p.node.faults == nil { // the stored rules are loaded before the node has any peers
		return nil
	}
	return p.node.faults.withUnseen(p.node.others())
}

// Rules implements live.Peers.
func (p rulePeers) Rules(ctx context.Context, from membership.Member, have *live.Store) ([]live.Entry, uint64, error) {
	return p.node.pool.Rules(ctx, from, have)
}

func (n *Node) announceRules(s membership.RulesSummary) {
	if err := n.gossip.Load().Update(func(m *membership.Member) { m.Rules = s }); err != nil {
		n.cfg.Logger.Debug("cannot announce the rule change to the other members", "error", err)
	}
}
