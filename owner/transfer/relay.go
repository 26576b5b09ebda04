package transfer

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/links"
)

const (
	// overdueAfter is how long a source may leave a question unanswered before its link is tested.
	overdueAfter = 500 * ms
	// waitsPerProbe is roughly how often two processes wait for a CPU during a probe on a new connection.
	waitsPerProbe = 20
)

func newLinks(cfg Config) *links.Table { return links.NewTable(time.Duration(cfg.SplitWait)) }

// send sends a message directly, or around a broken link.
func (c *Core) send(to membership.NodeID, m Message) {
	route := c.links.Route(to)
	switch {
	case c.links.Ignored(to):
	case route != nil:
		c.sendAlong(route, m)
	default:
		c.sendDirectly(to, m)
	}
}

func (c *Core) sendAlong(route []membership.NodeID, m Message) {
	c.sendDirectly(route[1], &Relay{Route: route, Boot: c.cfg.Self.Boot, Message: m})
}

// handleRelay passes a message on, or receives it if this node is at the end of its route.
func (c *Core) handleRelay(from membership.NodeID, m *Relay) {
	position := slices.Index(m.Route, c.cfg.Self.ID)
	switch {
	case position < 1 || m.Route[position-1] != from: // so no message can travel in a circle
	case position == len(m.Route)-1:
		c.receive(m.Route[0], m.Boot, m.Message, m.Route)
	case c.mayBeStale(m.Message):
	default:
		next := m.Route[position+1]
		c.sendDirectly(next, m)
		if _, isProbe := m.Message.(*Probe); isProbe {
			c.verifyLink(next)
		}
	}
}

// mayBeStale reports whether a message has batches that may have waited through a long pause of this node. A recipient
// that has just started cannot tell, and would take their counters for current ones. The holder sends the batches again.
func (c *Core) mayBeStale(m Message) bool {
	_, hasBatches := m.(*Replicate)
	wasFenced := c.fence.closed || c.now < c.fence.since+catchUpTime // a quick reply can open the fence before the backlog is read
	return hasBatches && wasFenced && c.now < c.caughtUpAt
}

// handleProbe answers along the route by which the probe came. The route is nil if it came directly.
func (c *Core) handleProbe(from membership.NodeID, route []membership.NodeID) {
	if route == nil {
		c.sendDirectly(from, &ProbeReply{})
		return
	}
	back := slices.Clone(route)
	slices.Reverse(back)
	c.sendAlong(back, &ProbeReply{})
}

func (c *Core) handleProbeReply(from membership.NodeID, boot membership.BootID, direct bool) {
	m := c.view.find(from)
	if m == nil || m.Boot != boot {
		return
	}
	c.links.Answered(c.now, from, direct)
	c.updateCutOff(m)
	if !direct && c.now < m.refused && !m.hasExited() { // a firewall has refused the connection, and the process is alive
		m.refused, m.presumedCrashed = 0, false
		c.changed, c.joined = true, true
	}
}

// handleLinks takes notices of broken links. If a notice names a member, this node tests its own link to that member.
func (c *Core) handleLinks(m *Links) {
	for _, notice := range m.Notices {
		sender := c.view.find(notice.Node)
		if sender == nil || sender.Boot != notice.Boot || sender.ID == c.cfg.Self.ID {
			continue
		}
		for _, id := range c.links.Learn(c.now, notice) {
			if id == c.cfg.Self.ID {
				id = sender.ID
			}
			c.verifyLink(id)
		}
	}
}

// suspectLink starts a test of the link to a member, which may be nil.
func (c *Core) suspectLink(m *member) {
	if m != nil && !m.Stopped && m.ID != c.cfg.Self.ID {
		c.links.Suspect(m.ID, m.Boot)
	}
}

// verifyLink is like suspectLink, but trusts a recent test.
func (c *Core) verifyLink(id membership.NodeID) {
	if !c.links.Verified(c.now, id) {
		c.suspectLink(c.view.find(id))
	}
}

// hasLinkNotice reports whether a member has broken links, but is alive and connected to this node.
func (c *Core) hasLinkNotice(m *member) bool {
	return !c.links.Unreachable(m.ID) && c.links.HasNotice(c.now, m.ID)
}

func (c *Core) markOverdue(id membership.NodeID) {
	m := c.view.find(id)
	if m != nil {
		m.overdue = true
	}
}

// suspectOverdue tests the links of the members that owe this node an answer. Heartbeats alone would not reveal
// a link that loses only large messages.
func (c *Core) suspectOverdue() {
	for i := range c.view.members {
		m := &c.view.members[i]
		connecting := m.told == 0 && c.large() && c.now-m.awaited < joinerGrace
		switch {
		case m.State == Dead || connecting:
		case m.missed > 1, m.missed == 1 && c.now-m.asked > 2*m.latestTrip && m.asked > m.suspected:
			m.suspected = c.now
			c.suspectLink(m)
		case m.overdue || m.stall.beats > 1 || c.skippedItsTurn(m):
			c.verifyLink(m.ID)
		}
		m.overdue = false
	}
}

// watchLinks runs at every beat.
func (c *Core) watchLinks() {
	if !c.congested() { // it would blame others for its own delays
		c.suspectOverdue()
	}
	if c.links.Empty() || c.departed {
		return
	}
	var members []links.Member
	for i := range c.view.members {
		m := &c.view.members[i]
		if !m.Stopped {
			members = append(members, c.linkMember(m))
		}
	}
	wasWithdrawn := c.links.Withdrawn()
	patience := int(waitsPerProbe * c.Starvation() / heartbeatEvery)
	plan := c.links.Beat(c.now, c.linkMember(c.me()), members, patience)
	for _, id := range plan.Probes {
		c.sendDirectly(id, &Probe{})
	}
	for _, id := range plan.RelayedProbes {
		route := c.links.Route(id)
		c.sendAlong(route, &Probe{})
		c.verifyLink(route[1])
	}
	for _, id := range plan.Recipients {
		c.sendDirectly(id, &Links{Notices: plan.Notices})
	}
	c.followLinks(wasWithdrawn)
}

func (c *Core) linkMember(m *member) links.Member {
	standsIn := m.ID == c.cfg.Self.ID && c.standIn.stopping // it has nobody to give way to
	return links.Member{
		ID: m.ID, Boot: m.Boot, Owner: m.Owner, Serving: m.owns() && !standsIn,
		Dead: m.State == Dead, Shown: c.shown(m), Refuses: c.now < m.refused,
	}
}

// followLinks brings the members and this node's own state in line with the table of links.
func (c *Core) followLinks(wasWithdrawn bool) {
	for i := range c.view.members {
		c.updateCutOff(&c.view.members[i])
	}
	switch {
	case c.links.Withdrawn() == wasWithdrawn:
	case wasWithdrawn:
		c.switchTo(membership.Serving)
	default:
		c.withdraw()
	}
}

// withdraw leaves the ring. An owner that cannot ask for a handoff will take the withdrawal to mean that this
// node has stopped deciding.
func (c *Core) withdraw() {
	cannotAsk := func(id membership.NodeID) bool { return c.links.Broken(id) && !c.links.Relayed(c.now, id) }
	if slices.ContainsFunc(c.view.owners, cannotAsk) {
		c.stop()
	}
	c.switchTo(membership.Joining)
}

func (c *Core) updateCutOff(m *member) {
	cutOff := c.links.CutOff(m.ID)
	switch {
	case cutOff && m.cutOff == 0:
		m.cutOff = c.now
		c.changed = true
	case !cutOff && m.cutOff != 0:
		m.cutOff, m.missed = 0, 0
		c.changed, c.joined = true, true
	}
}
