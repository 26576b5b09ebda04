// Package links is internal machinery that finds the broken network links of a cluster, and decides what a node does
// about them.
//
// Suppose that nodes a and b cannot reach each other, but both reach c. Each end of the link notices that its
// probes get no answer, and reports the link to the other nodes. From these notices, every node works out:
//
//   - A route around the link. Messages between a and b go through c, so handoffs and replication keep working.
//   - Which owners must withdraw from the ring, so that the rest can all reach each other. Here a or b
//     would do, and the later name withdraws.
//   - Which members are cut off, because no route leads to them. They count as dead, whatever gossip says.
//
// A link goes through these stages until a probe is answered:
//
//	suspect  it is being tested
//	broken   no answer for 1.2 seconds; messages take another route
//	lost     no route for 3 seconds
//	ignored  this node is in a majority and stops talking to the member, which closes the member's fence
//	cut off  ignored for 2 seconds
//
// A [Table] has no clock, network or goroutines. It counts time in beats, of which there are ten per second,
// so that a pause of this node is not held against its peers.
//
// This package carries no promise of compatibility.
package links

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

const (
	// brokenBeats is how long probes must go unanswered before a link is broken.
	brokenBeats = 12
	// Probes are large, so they are repeated slowly. A lossy link must not be congested by them.
	suspectProbeBeats = 4
	brokenProbeBeats  = 10
	// lostBeats is how long there must be no route to a member before it is lost. Gossip usually
	// declares a dead member dead before that.
	lostBeats = 30
	// fenceBeats is how long a member is ignored before it is cut off. Its fence closes in half that time.
	fenceBeats = 20
	// recently is how long an answer or a message shows that a member is alive.
	recently = int64(time.Second)
)

// A Member is a node of the cluster, which may be this node.
type Member struct {
	ID      membership.NodeID
	Boot    membership.BootID
	Owner   bool // it can own partitions
	Serving bool // it is an owner that says that it serves
	Dead    bool // it was declared dead and has not refuted that
	Shown   bool // gossip shows it
	Refuses bool // its port refuses this node's connections
}

func (m Member) gone() bool { return m.Dead || m.Refuses }

type state uint8

const (
	working state = iota
	suspect
	broken
)

// A link is this node's connection with one member. It works only if it works in both directions.
type link struct {
	boot     membership.BootID
	state    state
	beats    int   // since the link became suspect
	verified int64 // when the member last answered a direct probe
	heard    int64 // when its latest message came
	prompted int64 // when a message from it last caused a probe

	// These are for a broken link.
	route      []membership.NodeID // from this node to the member, or nil
	relayed    int64               // when the member last answered a relayed probe
	unanswered int                 // beats since it answered any probe
	routeless  int                 // beats without a route
	lost       bool                // only the answer to a probe clears this
	ignored    int                 // beats for which it has been lost to a majority
	dead       bool                // it is lost, and gossip agrees that it is dead
}

// A Table is what one node knows about links. In a healthy cluster it is empty, except during a test.
type Table struct {
	links      map[membership.NodeID]*link
	notices    notices
	withdrawal withdrawal
	turn       int  // of the members that get the notices
	busy       bool // see Busy
}

// NewTable returns a table in which all links work. If this node is cut off together with others, it keeps its
// partitions for most of splitWait, and withdraws before the majority takes them over.
func NewTable(splitWait time.Duration) *Table {
	t := &Table{links: map[membership.NodeID]*link{}, notices: notices{}}
	t.withdrawal.minorityBeats = int(9 * splitWait / time.Second)
	return t
}

// Empty reports whether Beat has nothing to do.
func (t *Table) Empty() bool { return len(t.links) == 0 && len(t.notices) == 0 && !t.withdrawal.active }

// Busy reports whether the table is counting beats, so that none may be skipped.
func (t *Table) Busy() bool { return t.busy }

// Suspect starts a test of the link to a member.
func (t *Table) Suspect(id membership.NodeID, boot membership.BootID) {
	l := t.links[id]
	if l == nil || l.state == working {
		t.links[id] = &link{boot: boot, state: suspect}
	}
}

// Verified reports whether the link to a member has just passed a test.
func (t *Table) Verified(now int64, id membership.NodeID) bool {
	l := t.links[id]
	return l != nil && l.state == working && now-l.verified < recently
}

// Forget deletes what is known about a member, whose process has ended.
func (t *Table) Forget(id membership.NodeID) {
	delete(t.links, id)
	delete(t.notices, id)
}

// Heard records a message that came directly from a member. It reports whether the link should get a probe at
// once, because it seems to work again.
func (t *Table) Heard(now int64, id membership.NodeID) (probe bool) {
	l := t.links[id]
	if l == nil || l.state != broken {
		return false
	}
	probe = now-l.prompted >= recently
	if probe {
		l.prompted = now
	}
	l.heard = now
	return probe
}

// Answered records that a member has answered a probe, either directly or through other nodes.
func (t *Table) Answered(now int64, id membership.NodeID, direct bool) {
	l := t.links[id]
	switch {
	case l == nil:
	case direct:
		*l = link{boot: l.boot, verified: now}
	case l.state == broken:
		l.relayed = now
		l.unanswered, l.routeless, l.ignored = 0, 0, 0
		l.lost, l.dead = false, false
	}
}

// Broken reports whether the direct link to a member is broken.
func (t *Table) Broken(id membership.NodeID) bool {
	l := t.links[id]
	return l != nil && l.state == broken
}

// Route returns the nodes on the way around a broken link, including both ends. It returns nil if the link works
// or there is no such route. The caller must not change the result.
func (t *Table) Route(id membership.NodeID) []membership.NodeID {
	l := t.links[id]
	if l == nil {
		return nil
	}
	return l.route
}

// Relayed reports whether a member has recently answered through other nodes.
func (t *Table) Relayed(now int64, id membership.NodeID) bool {
	l := t.links[id]
	return l != nil && l.relayed != 0 && now-l.relayed < 2*recently
}

// Unreachable reports whether the link to a member is broken, and there is no route around it.
func (t *Table) Unreachable(id membership.NodeID) bool { return t.Broken(id) && t.Route(id) == nil }

// Lost reports whether this node has given up on reaching a member by any route.
func (t *Table) Lost(id membership.NodeID) bool {
	l := t.links[id]
	return l != nil && l.lost
}

// Ignored reports whether this node must exchange nothing but probes with a member. A link that passes only small
// messages, or works in one direction, could otherwise keep the member's fence open or spread its false news.
func (t *Table) Ignored(id membership.NodeID) bool {
	l := t.links[id]
	return l != nil && (l.dead || l.ignored > 0)
}

// CutOff reports whether a member has been ignored for so long that it counts as dead.
func (t *Table) CutOff(id membership.NodeID) bool {
	l := t.links[id]
	return l != nil && (l.dead || l.ignored >= fenceBeats)
}

// A Plan says what a node has to send at a beat.
type Plan struct {
	Probes        []membership.NodeID // the members that get a direct probe
	RelayedProbes []membership.NodeID // the members that get a probe along their Route
	Notices       []Notice
	Recipients    []membership.NodeID // of the notices
}

// Beat advances the table by one beat. The members are sorted by ID and include self. A node that is short
// of CPU passes a patience, which is the number of additional beats that it waits for an answer.
func (t *Table) Beat(now int64, self Member, members []Member, patience int) Plan {
	t.expire(now, members)
	var plan Plan
	var brokenLinks []Member
	t.busy = t.withdrawal.active
	for _, m := range members {
		l := t.links[m.ID]
		if l == nil || l.state == working || l.dormant(now, m) {
			continue
		}
		t.busy = true
		if l.beat(patience) {
			plan.Probes = append(plan.Probes, m.ID)
		}
		if l.state == broken {
			brokenLinks = append(brokenLinks, m)
		}
	}
	t.notices.putOwn(now, self, brokenLinks, t.withdrawal.active)
	plan.Notices = t.notices.current(now, members)
	if len(plan.Notices) > 0 {
		g := newGraph(members, plan.Notices)
		plan.RelayedProbes = t.reroute(now, g.routesFrom(self.ID), brokenLinks, patience)
		plan.Recipients = t.chooseRecipients(self, members)
		t.reviewWithdrawal(now, self, g, patience)
	}
	t.ignoreLost(members)
	return plan
}

// expire deletes the entries that are no longer needed.
func (t *Table) expire(now int64, members []Member) {
	for id, l := range t.links {
		isMember := slices.ContainsFunc(members, func(m Member) bool { return m.ID == id && m.Boot == l.boot })
		if !isMember || l.state == working && now-l.verified >= recently {
			delete(t.links, id)
		}
	}
	t.notices.expire(now)
}

// dormant reports whether the link needs no more probes, because nothing suggests that the member is alive.
func (l *link) dormant(now int64, m Member) bool {
	return l.lost && m.Dead && !m.Shown && now-l.heard >= recently
}

// beat counts a beat without an answer, and reports whether a direct probe is due.
func (l *link) beat(patience int) (probe bool) {
	if l.beats >= brokenBeats+patience {
		l.state = broken
	}
	interval := suspectProbeBeats
	if l.state == broken {
		interval = brokenProbeBeats
	}
	probe = l.beats%interval == 0
	l.beats++
	return probe
}

// reroute gives the broken links their routes, and returns the members whose routes need a probe.
func (t *Table) reroute(now int64, routes map[membership.NodeID][]membership.NodeID, brokenLinks []Member, patience int) (probes []membership.NodeID) {
	for _, m := range brokenLinks {
		l, route := t.links[m.ID], routes[m.ID]
		mayLive := !m.Dead || m.Shown || t.HasNotice(now, m.ID)
		if route != nil && mayLive && (!slices.Equal(route, l.route) || l.beats%suspectProbeBeats == 0) {
			probes = append(probes, m.ID)
		}
		l.route = route
		l.unanswered++
		l.routeless++
		if route != nil {
			l.routeless = 0
		}
		// The other nodes stop reporting a dead member, so there may seem to be a route to it.
		deathConfirmed := m.Dead && (route == nil || l.unanswered >= lostBeats)
		l.lost = l.lost || deathConfirmed || l.routeless >= lostBeats+patience
	}
	return probes
}

// ignoreLost ignores the lost members, if this node reaches a majority of the living owners. A minority
// must not go on without members that gossip shows.
func (t *Table) ignoreLost(members []Member) {
	living, reached := 0, 0
	for _, m := range members {
		if !m.Owner || m.gone() {
			continue
		}
		living++
		if !t.Lost(m.ID) && !t.Unreachable(m.ID) {
			reached++
		}
	}
	for _, m := range members {
		l := t.links[m.ID]
		if l == nil || !l.lost {
			continue
		}
		wasDead := l.dead
		l.dead = m.Dead
		switch {
		case m.Dead:
		case l.ignored >= fenceBeats: // it stays cut off, even if the majority shrinks
		case 2*reached <= living:
			l.ignored = 0
		case wasDead:
			l.ignored = fenceBeats
		default:
			l.ignored++
		}
	}
}

// recipientsPerBeat is how many members get the notices at each beat. They pass the notices on.
const recipientsPerBeat = 2

func (t *Table) chooseRecipients(self Member, members []Member) (ids []membership.NodeID) {
	for range members {
		t.turn = (t.turn + 1) % len(members)
		m := members[(t.turn+slices.Index(members, self))%len(members)]
		if m.ID != self.ID && !m.gone() && !t.Ignored(m.ID) {
			ids = append(ids, m.ID)
		}
		if len(ids) == recipientsPerBeat {
			break
		}
	}
	return ids
}
