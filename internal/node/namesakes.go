package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/observe/watch"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// Warnings lists what an operator should correct although the node is ready, such as a missing secret,
// other processes that run under its name, and that it does not serve yet.
func (n *Node) Warnings() []string {
	var warnings []string
	if warning := n.exposureWarning(); warning != "" {
		warnings = append(warnings, warning)
	}
	for _, m := range n.namesakes() {
		warnings = append(warnings, fmt.Sprintf("another process is using the node name %s (member %s: gossip %s, peer %s, http %s); rename one of the two",
			n.cfg.Name, m.ID, m.Gossip, m.Peer, m.HTTP))
	}
	if outdated := n.gossip.Load().Outdated(); len(outdated) > 0 {
		warnings = append(warnings, describeOutdated(outdated))
	}
	if warning := n.warningOfNames(); warning != "" {
		warnings = append(warnings, warning)
	}
	if problem := n.discovery.Problem(); problem.Text != "" {
		warnings = append(warnings, watch.DiscoveryWarning+problem.Text)
	}
	if n.shares() {
		warnings = append(warnings, n.Serving().Error())
	}
	return append(warnings, n.regions.Warnings()...)
}

// rename switches this node and its peer connections to the ID of a superseded process.
func (n *Node) rename() {
	n.superseded.Store(true)
	n.server.Rename(n.id())
	n.pool.Rename(n.id())
}

// giveUpName renames this node after a later process has used its name and ended, without gossip ever
// showing that process here. The other members would otherwise ignore this node for ten minutes.
func (n *Node) giveUpName(ctx context.Context) {
	if !n.joiner.hasServed.Load() {
		return // a new process keeps its name: Start raises its boot ID, or it stays unready and says why
	}
	if n.superseded.Load() {
		return
	}
	n.rename()
	n.cfg.Logger.Warn("another process has used this node's name, or the clock was set back; continuing under another name", "name", n.id())
	n.driver.GiveUpName()
	n.gossipAnew(ctx, *n.view.Load())
}

// gossipAnew makes this process known under its new id, after a later process has taken its
// name. Gossip knows a process by its name, so this starts another gossip at the same
// address, which joins by the known members.
func (n *Node) gossipAnew(ctx context.Context, v membership.View) {
	if g := n.replaceGossip(ctx, v); g != nil {
		n.rejoin(ctx, g)
	}
}

// replaceGossip closes the node's gossip, and starts another one that can join by the members of v. It returns nil if ctx ends first.
func (n *Node) replaceGossip(ctx context.Context, v membership.View) *gossip.Gossip {
	before := n.gossip.Load()
	leaving, cancel := context.WithTimeout(ctx, leaveTime)
	defer cancel()
	// If it did not leave, the others would see this process under its old name as well,
	// for some seconds after the later one has gone.
	if err := errors.Join(before.Leave(leaving), before.Close()); err != nil {
		n.cfg.Logger.Debug("gossip did not shut down cleanly", "error", err)
	}
	g, err := n.startGossip(v)
	for ; err != nil; g, err = n.startGossip(v) {
		n.cfg.Logger.Error("cannot restart gossip; retrying", "error", err)
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return nil
		}
	}
	n.gossip.Store(g)
	self := n.driver.Self() // nobody has heard what was announced meanwhile
	_ = g.Announce(self.State, self.Seq)
	rules, list, secrets, seed := n.RulesSummary(), n.list.Load().Count, n.secrets.ids(), uint64(n.place.Seed())
	_ = g.Update(func(m *membership.Member) { m.Rules, m.List, m.Secrets, m.Seed = rules, list, secrets, seed })
	return g
}

// rejoin adopts the first view that has other members. An earlier one would tell the driver
// that all of them are dead.
func (n *Node) rejoin(ctx context.Context, g *gossip.Gossip) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.JoinTimeout)
	defer cancel()
	if err := g.Join(ctx); err != nil {
		n.cfg.Logger.Warn("no member answered after this node changed its name; retrying", "error", err)
		return
	}
	for {
		select {
		case v := <-g.Views():
			if len(v.Members) > 1 {
				n.adopt(v)
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) startGossip(known membership.View) (*gossip.Gossip, error) {
	cfg := n.gossipConfig()
	cfg.Join = slices.Clone(cfg.Join)
	for _, m := range known.Members {
		cfg.Join = append(cfg.Join, m.Gossip)
	}
	return gossip.Start(cfg)
}

// namesakes lists the other members that were started under this node's name.
func (n *Node) namesakes() []membership.Member {
	var others []membership.Member
	for _, m := range n.Members() {
		if m.Name() == n.self.Name() && m.ID != n.id() {
			others = append(others, m)
		}
	}
	return others
}
