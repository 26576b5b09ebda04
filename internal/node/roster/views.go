package roster

import (
	"context"
	"net"
	"slices"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/membership/level"
)

// followMembers adopts the gossip's views, in their order, until ctx ends.
func (r *Roster) followMembers(ctx context.Context) {
	for {
		select {
		case v := <-r.gossip.Load().Views():
			r.adopt(v)
			if v.Superseded(r.gossip.Load().Self()) {
				r.gossipAnew(ctx, v)
			}
		case <-r.ignored:
			r.giveUpName(ctx)
		case ip := <-r.readdress:
			r.moveToAddress(ctx, ip)
		case <-r.secrets.reconsider:
			r.adopt(*r.view.Load())
		case <-ctx.Done():
			return
		}
	}
}

// adopt tells all parts who is in the cluster. The pool comes first, because the driver sends
// messages to the members and publishes the ring before it returns.
func (r *Roster) adopt(v membership.View) {
	if v.Superseded(r.self) && !r.superseded.Load() {
		r.rename()
	}
	r.chooseSecret(v.Members)
	r.parts.BeforeView(v)
	r.poolView.Store(&v)
	r.parts.Pool.SetMembers(v.Members)
	r.view.Store(&v)
	r.parts.AfterView(v)
}

// HasLeft reports whether a member has announced that it drains, and has then vanished from gossip.
func (r *Roster) HasLeft(m membership.Member) bool {
	g, view := r.gossip.Load(), r.poolView.Load()
	if g == nil || view == nil {
		return false
	}
	shown, isShown := view.Find(m.ID)
	return (!isShown || shown.Boot != m.Boot) && g.Drained(m)
}

// announcement is what this node says of itself by gossip.
type announcement struct {
	state membership.State
	seq   uint64
}

// Announce is called by the driver. A later announcement replaces one that was not
// gossiped yet.
func (r *Roster) Announce(state membership.State, seq uint64) {
	select {
	case <-r.announcements:
	default:
	}
	r.announcements <- announcement{state, seq}
}

// gossipAnnouncements gossips what the driver announces. That takes longer than the
// driver may wait.
func (r *Roster) gossipAnnouncements(ctx context.Context) {
	for {
		select {
		case a := <-r.announcements:
			if err := r.gossip.Load().Announce(a.state, a.seq); err != nil {
				r.cfg.Logger.Debug("cannot announce this node's state to the other members", "state", a.state.String(), "error", err)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (r *Roster) gossipConfig() gossip.Config {
	used, accepted := r.secrets.gossip()
	if r.cfg.NoPorts {
		return gossip.Config{Self: r.Me(), Transport: gossip.NoNetwork(), Key: used, Accept: accepted, Logger: r.cfg.Logger}
	}
	own := r.own.Load()
	cfg := gossip.Config{
		Self:       r.Me(),
		Bind:       own.gossipBind,
		Join:       r.cfg.Join,
		Lookup:     r.lookup,
		Elastic:    r.cfg.Elastic,
		KeptOut:    r.parts.Yields,
		Remembered: r.parts.List().Addresses(),
		Key:        used,
		Accept:     accepted,
		Patience:   r.parts.Driver.Patience,
		Cluster:    r.cfg.Cluster,
		MinLevel:   level.Minimum,
		Logger:     r.cfg.Logger,
	}
	cfg.RememberedNames = r.parts.List().NamesByAddress()
	if r.cfg.FirstProcess != "" { // DNS may not list it yet
		cfg.Join = append(slices.Clone(cfg.Join), r.cfg.FirstProcess)
	}
	if own.advertise != "" {
		_, port, _ := net.SplitHostPort(own.gossipBind)
		cfg.Advertise = net.JoinHostPort(own.advertise, port)
	}
	r.cfg.TuneGossip(&cfg)
	return cfg
}

// CloseGossip closes the current gossip, which gossipAnew may have replaced since the start.
func (r *Roster) CloseGossip() error { return r.gossip.Load().Close() }
