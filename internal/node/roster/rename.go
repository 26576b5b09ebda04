package roster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// LeaveTime is how long a node takes to tell the others that it leaves.
const LeaveTime = 3 * time.Second

// rename switches this node and its peer connections to the ID of a superseded process.
func (r *Roster) rename() {
	r.superseded.Store(true)
	r.parts.Server.Rename(r.ID())
	r.parts.Pool.Rename(r.ID())
}

// giveUpName renames this node after a later process has used its name and ended, without gossip ever
// showing that process here. The other members would otherwise ignore this node for ten minutes.
func (r *Roster) giveUpName(ctx context.Context) {
	if !r.parts.HasServed() {
		return // a new process keeps its name: Start raises its boot ID, or it stays unready and says why
	}
	if r.superseded.Load() {
		return
	}
	r.rename()
	r.cfg.Logger.Warn("another process has used this node's name, or the clock was set back; continuing under another name", "name", r.ID())
	r.parts.Driver.GiveUpName()
	r.gossipAnew(ctx, *r.view.Load())
}

// gossipAnew makes this process known under its new id, after a later process has taken its
// name. Gossip knows a process by its name, so this starts another gossip at the same
// address, which joins by the known members.
func (r *Roster) gossipAnew(ctx context.Context, v membership.View) {
	if g := r.replaceGossip(ctx, v); g != nil {
		r.rejoin(ctx, g)
	}
}

// replaceGossip closes the node's gossip, and starts another one that can join by the members of v. It returns nil if ctx ends first.
func (r *Roster) replaceGossip(ctx context.Context, v membership.View) *gossip.Gossip {
	before := r.gossip.Load()
	leaving, cancel := context.WithTimeout(ctx, LeaveTime)
	defer cancel()
	// If it did not leave, the others would see this process under its old name as well,
	// for some seconds after the later one has gone.
	if err := errors.Join(before.Leave(leaving), before.Close()); err != nil {
		r.cfg.Logger.Debug("gossip did not shut down cleanly", "error", err)
	}
	g, err := r.startGossipBeside(v)
	for ; err != nil; g, err = r.startGossipBeside(v) {
		r.cfg.Logger.Error("cannot restart gossip; retrying", "error", err)
		if timing.Sleep(ctx, time.Second) != nil {
			return nil
		}
	}
	r.gossip.Store(g)
	self := r.parts.Driver.Self() // nobody has heard what was announced meanwhile
	_ = g.Announce(self.State, self.Seq)
	rules, list, secrets, seed := r.parts.Rules(), r.parts.List().Count, r.secrets.ids(), r.parts.Seed()
	_ = g.Update(func(m *membership.Member) { m.Rules, m.List, m.Secrets, m.Seed = rules, list, secrets, seed })
	return g
}

// rejoin adopts the first view that has other members. An earlier one would tell the driver
// that all of them are dead.
func (r *Roster) rejoin(ctx context.Context, g *gossip.Gossip) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.JoinTimeout)
	defer cancel()
	if err := g.Join(ctx); err != nil {
		r.cfg.Logger.Warn("no member answered after this node changed its name; retrying", "error", err)
		return
	}
	for {
		select {
		case v := <-g.Views():
			if len(v.Members) > 1 {
				r.adopt(v)
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// startGossipBeside starts a gossip that also joins by the known members.
func (r *Roster) startGossipBeside(known membership.View) (*gossip.Gossip, error) {
	cfg := r.gossipConfig()
	cfg.Join = slices.Clone(cfg.Join)
	for _, m := range known.Members {
		cfg.Join = append(cfg.Join, m.Gossip)
	}
	return gossip.Start(cfg)
}

// Namesakes lists the other members that were started under this node's name.
func (r *Roster) Namesakes() []membership.Member {
	var others []membership.Member
	for _, m := range r.Members() {
		if m.Name() == r.self.Name() && m.ID != r.ID() {
			others = append(others, m)
		}
	}
	return others
}
