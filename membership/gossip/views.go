package gossip

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// publishViews publishes a view after each burst of changes. last is the view published last.
// No other goroutine writes to the mailbox.
func (g *Gossip) publishViews(last membership.View) {
	check := time.NewTicker(namesakeGrace)
	defer check.Stop()
	udp := timing.NextMultiple(udpCheckEvery)
	done := logged{}
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-udp:
			udp = timing.NextMultiple(udpCheckEvery)
			g.checkUDP(last)
			continue
		case <-check.C:
		case <-g.roster.dirty:
			g.waitQuiet()
		}
		if v := g.roster.view(); !slices.Equal(v.Members, last.Members) {
			last = v
			g.mailbox.Put(v)
		}
		g.reportNamesakes(done, time.Now())
		g.reportFamilies(done)
	}
}

// waitQuiet waits until no change has come for a short while, up to a limit.
func (g *Gossip) waitQuiet() {
	limit := time.NewTimer(burst)
	defer limit.Stop()
	for {
		pause := time.NewTimer(quiet)
		select {
		case <-g.roster.dirty:
			pause.Stop()
		case <-pause.C:
			return
		case <-limit.C:
			return
		case <-g.ctx.Done():
			return
		}
	}
}

// logged is what was logged already, by memberlist name or subject.
type logged map[string]bool

// reportNamesakes logs once each other process with our name. For a moment that is normal:
// until the death of the process that we replace is noticed, and until the process that started
// earlier takes another ID.
func (g *Gossip) reportNamesakes(done logged, now time.Time) {
	self := g.cfg.Self
	for name, p := range g.roster.namesakes() {
		renamed := self.ID != p.member.ID
		if done[name] || !renamed && now.Sub(p.since) < namesakeGrace {
			continue
		}
		done[name] = true
		g.cfg.Logger.Error("two processes use the same node id: rename one of them; the process that started first continues as a different member",
			"name", string(self.Name()), "this", string(self.ID), "other", string(p.member.ID),
			"other_gossip", p.addr.String(), "other_peer", p.member.Peer, "other_http", p.member.HTTP)
	}
}

// reportFamilies logs once that UDP packets cannot reach a member: a socket that is bound to an
// IPv4 address cannot send to IPv6 addresses, nor the other way round. Then only TCP is left,
// so deaths are noticed later, and announcements spread by full exchanges.
func (g *Gossip) reportFamilies(done logged) {
	const subject = "families"
	if g.bindAddr.IsUnspecified() || done[subject] {
		return
	}
	if p, ok := g.roster.otherFamily(g.bindAddr.Is4()); ok {
		done[subject] = true
		g.cfg.Logger.Warn("UDP gossip does not work between IPv4 and IPv6 addresses: use one address family for all members, or listen on all addresses (0.0.0.0 or [::]) and advertise one",
			"this", g.addr.String(), "other", p.addr.String(), "id", string(p.member.ID))
	}
}
