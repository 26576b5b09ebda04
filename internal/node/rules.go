package node

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/membership"
)

// RulesSummary tells which rules this node has.
func (n *Node) RulesSummary() membership.RulesSummary { return n.rules.Summary() }

func (n *Node) ruleOptions() rulebook.Options {
	options := rulebook.Options{
		Namer:          n.namer,
		Hiding:         n.hiding,
		IgnorePathCase: n.cfg.IgnorePathCase,
		Region:         n.cfg.Region.Name,
	}
	if n.cfg.Identity != nil {
		options.IPv6Prefix = (*gate.Identity)(n.cfg.Identity).IPv6Prefix()
	}
	return options
}

func (n *Node) newBook() *rulebook.Book {
	return rulebook.New(rulebook.Config{
		Rules:      n.rules,
		Configured: n.cfg.Rules,
		Options:    n.ruleOptions(),
		Life:       n.life,
		Clock:      n.clock,
		Metrics:    n.metrics,
		Logger:     n.cfg.Logger,
	})
}

func (n *Node) newRules() *live.Rules {
	options := n.ruleOptions()
	return live.New(live.Config{
		Node:            n.cfg.Name,
		Initial:         options.Apply(n.cfg.Rules),
		Empty:           options.Apply(new(rules.Set)),
		HidesConfigured: n.cfg.hidesConfiguredKeys(),
		Remembered:      n.remembered(),
		Birth:           n.cluster.Newborn,
		Peers:           rulePeers{n},
		Push:            func(ctx context.Context, to membership.Member) error { return n.pool.StoreRules(ctx, to) },
		Retries:         n.repeatedCalls(),
		Expect:          n.cfg.Expect,
		Now:             time.Now,
		Announce:        n.announceRules,
		Prepare:         (&preparer{node: n, set: new(rules.Set)}).prepare,
		History:         n.history,
		Logger:          n.cfg.Logger,
	})
}

// remembered is the members that this node knew when it ran last. A node without ports waits for none of
// the others, and a node that was alone does not wait for its own former name.
func (n *Node) remembered() (names []membership.NodeID) {
	hasRunBefore := len(n.files.List().Members) > 0
	if n.cfg.NoPorts || n.cfg.knowsNoOthers() && (hasRunBefore || n.cfg.hasDefaultDataDir()) {
		return []membership.NodeID{membership.NodeID(n.cfg.Name)}
	}
	for _, m := range n.files.List().Members {
		names = append(names, m.ID)
	}
	return names
}

// rulePeers is how the rules see the other nodes.
type rulePeers struct{ node *Node }

// Self implements live.Peers.
func (p rulePeers) Self() membership.Member { return p.node.me() }

// Others implements live.Peers.
func (p rulePeers) Others() []membership.Member { return p.node.roster.WithUnseen(p.node.others()) }

// Rules implements live.Peers.
func (p rulePeers) Rules(ctx context.Context, from membership.Member, have *live.Store) ([]live.Entry, uint64, error) {
	return p.node.pool.Rules(ctx, from, have)
}

func (n *Node) announceRules(s membership.RulesSummary) {
	hasOldNames := n.rules.Store().HasOldNames()
	if hasOldNames != n.hadOldNames {
		n.hadOldNames = hasOldNames
		n.cluster.ShowMembers() // publishes the ring; see namesLackUsage
	}
	if err := n.roster.Update(func(m *membership.Member) { m.Rules = s }); err != nil {
		n.cfg.Logger.Debug("cannot announce the rule change to the other members", "error", err)
	}
}

func (n *Node) ipv6Prefix() int {
	if n.cfg.Identity == nil {
		return customer.DefaultIPv6Prefix
	}
	return (*gate.Identity)(n.cfg.Identity).IPv6Prefix()
}

// storeRulesFrom answers a member that has changed the rules. The change may include a new naming key.
func (n *Node) storeRulesFrom(ctx context.Context, from membership.NodeID) error {
	err := n.rules.StoreFrom(ctx, from)
	if n.cluster.HasNamingKey() {
		n.cluster.LearnBirth()
	}
	return err
}
