package transfer

import "github.com/ringlimit/ringlimit/membership"

const (
	// refusedFor is how long a refused connection keeps a member out of the ring.
	// By then gossip has noticed, or the next attempt is refused again. See also endRefusal.
	refusedFor = 3_000 * ms
	// unseenFor is how long others may speak of a member that gossip does not show
	// and that says nothing to this node. Gossip shows who lives long before: it has
	// all members from the moment it joins.
	unseenFor   = 5_000 * ms
	unseenEvery = 1_000 * ms
)

// RecordOf is what gossip says of a member.
func RecordOf(m membership.Member) Record {
	return Record{ID: m.ID, Boot: m.Boot, Seq: m.Seq, State: m.State, Owner: m.Owner}
}

// Members is the event that gossip shows these members. One that it showed before and
// does not show any more is dead. If a later run has this node's name, this one goes
// on as another member.
func (c *Core) Members(now int64, v membership.View) {
	c.at(now)
	if v.Superseded(membership.Member{ID: c.cfg.Self.ID, Boot: c.cfg.Self.Boot}) {
		c.rename()
	}
	var records []Record
	for _, m := range v.Members {
		records = append(records, RecordOf(m))
	}
	for _, m := range c.gossip.Members {
		other, shown := v.Find(m.ID)
		if (!shown || other.Boot < m.Boot) && !c.outlivesGossip(m) {
			records = append(records, c.vanished(m))
		}
	}
	c.gossip = v
	c.learn(records)
	for _, shown := range v.Members {
		if m := c.view.find(shown.ID); m != nil && m.Boot == shown.Boot {
			c.changed = c.changed || shown.Zone != c.zoneOf(m.ID)
			m.gossiped, m.zone = true, shown.Zone
		}
	}
	c.settle()
	c.promptRefutals()
}

// outlivesGossip reports whether a member that gossip has dropped is evidently alive. If links are broken, gossip
// may drop it again and again. If the member does die, declareUnseen notices.
func (c *Core) outlivesGossip(shown membership.Member) bool {
	m := c.view.find(shown.ID)
	if m == nil || m.Stopped || m.State == membership.Draining || m.gone(c.now) {
		return false
	}
	return c.hasLinkNotice(m) || !c.links.Broken(m.ID) && c.now-m.heard < FenceAfter
}

// vanished is the record of a member that gossip does not show any more. If the
// member's own latest record came here another way, its death is newer than that.
func (c *Core) vanished(m membership.Member) Record {
	r := RecordOf(m)
	if known := c.view.find(m.ID); known != nil && known.Boot == r.Boot {
		r.Seq = max(r.Seq, known.Seq)
	}
	r.State = Dead
	return r
}

// promptRefutals tells members that gossip shows, and that were declared dead, of that:
// only a newer record of their own undoes it. They are told again until they have
// made one, for a message may be lost.
func (c *Core) promptRefutals() {
	for i := range c.view.members {
		m := &c.view.members[i]
		if m.State != Dead {
			continue
		}
		if shown, ok := c.gossip.Find(m.ID); ok && shown.Boot == m.Boot {
			c.send(m.ID, &Members{Records: c.view.list(c.now)})
		}
	}
}

// declareUnseen declares those members dead that only others speak of. The latest
// record of a member may arrive after gossip has dropped it, and refute its death: then
// nobody would ever notice that it is gone, and all who acquire a partition would wait
// for it. A member that lives refutes.
func (c *Core) declareUnseen() {
	if c.now < c.unseenAt {
		return
	}
	stoodStill := c.now-c.unseenAt > unseenEvery // then it means nothing that a member was not seen
	c.unseenAt = c.now + unseenEvery
	var dead []Record
	for i := range c.view.members {
		m := &c.view.members[i]
		switch {
		case m.State == Dead || m.ID == c.cfg.Self.ID || c.shown(m):
			m.unseen = 0
			continue
		case m.unseen == 0 || stoodStill || c.congested() && !m.gossiped:
			m.unseen = c.now
		}
		if c.now-max(m.unseen, m.heard) >= c.unseenLimit(m) {
			r := m.Record
			r.State = Dead
			dead = append(dead, r)
		}
	}
	c.learn(dead)
}

// unseenLimit returns how long a member that gossip does not show may be silent. Without the
// member's address this node cannot ask it, and must wait for its own turn to get a heartbeat.
func (c *Core) unseenLimit(m *member) int64 {
	if m.gossiped {
		return unseenFor
	}
	return max(unseenFor, 2*c.heartbeatCycle())
}

// shown says whether gossip shows this run of a member, or a later one.
func (c *Core) shown(m *member) bool {
	s, ok := c.gossip.Find(m.ID)
	return ok && s.Boot >= m.Boot
}

// Refused is the event that a node's process refused a connection: it is gone. The others are
// told, so that the next owners of its partitions need not wait for the gossip.
func (c *Core) Refused(now int64, id membership.NodeID) {
	c.at(now)
	m := c.view.find(id)
	if m != nil && id != c.cfg.Self.ID && !c.links.Relayed(now, id) {
		if !m.gone(now) {
			c.changed = true
			c.spreadRefusal(id)
			c.suspectLink(m)
		}
		m.refused, m.presumedCrashed = max(m.refused, now+refusedFor), true
		if m.State == Dead {
			c.markStopped(m)
		}
	}
	c.settle()
}

// Exited is the event that a member's process has closed its connections in order to exit. It is like a refusal that
// never ends, so nobody has to dial the process again.
func (c *Core) Exited(now int64, id membership.NodeID, boot membership.BootID) {
	c.at(now)
	m := c.view.find(id)
	if m != nil && m.Boot == boot && id != c.cfg.Self.ID {
		c.changed = c.changed || !m.gone(now)
		m.refused, m.presumedCrashed = neverThis, true
		if m.State == Dead {
			c.markStopped(m)
		}
	}
	c.settle()
}

func (c *Core) markStopped(m *member) {
	if !m.Stopped {
		m.Stopped = true
		c.view.records = nil
		c.changed = true
	}
}

// tellAll sends the records to all members, without waiting for their next heartbeats.
func (c *Core) tellAll() {
	for i := range c.view.members {
		m := &c.view.members[i]
		if m.ID != c.cfg.Self.ID && !m.gone(c.now) {
			c.send(m.ID, &Members{Records: c.view.list(c.now)})
		}
	}
}

// spreadRefusal tells everybody which process has refused a connection.
func (c *Core) spreadRefusal(by membership.NodeID) {
	news := &Members{Refusing: []membership.NodeID{by}}
	if !c.large() { // every node tells every other node, so the records would add up to N³
		news.Records = c.view.list(c.now)
	}
	for i := range c.view.members {
		if m := &c.view.members[i]; m.ID != by && m.ID != c.cfg.Self.ID && !m.gone(c.now) {
			c.send(m.ID, news)
		}
	}
}

// verify tries to connect to members that have refused others. This node believes only what
// it sees itself: a firewall may be between two others and not between one of them and this.
func (c *Core) verify(ids []membership.NodeID) {
	for _, id := range ids {
		if m := c.view.find(id); m != nil && !m.gone(c.now) && id != c.cfg.Self.ID {
			c.do(Dial{id})
			c.accuse(m)
		}
	}
}

// learn merges records into the view.
func (c *Core) learn(records []Record) {
	for i, r := range records {
		if r.State != Dead && i < len(c.view.members) && c.view.members[i].Record == r {
			continue // most senders know the same members, so this saves nearly all searches
		}
		m := c.view.find(r.ID)
		switch {
		case m != nil && !r.newer(m.Record):
			c.view.age(m, r, c.now)
			c.mergeDetails(m, r)
			c.learnYouth(m, r)
		case r.ID == c.cfg.Self.ID:
			c.refute(r)
		case m == nil && r.State == Dead && r.Age >= acceptDeadFor:
			// another node forgets it a little later, and must not remind this one
		default:
			c.update(m, r)
		}
	}
}

// update replaces the record of another member, which is nil if it is unknown.
func (c *Core) update(m *member, r Record) {
	if m != nil && m.Boot != r.Boot {
		c.links.Forget(r.ID)
	}
	beginsToServe := m != nil && m.State == membership.Joining && r.owns()
	isNewOwner := r.owns() && (m == nil || m.Boot != r.Boot || !m.hasServed)
	came := c.view.put(r, c.now)
	c.joined = c.joined || came
	c.changed = true
	m = c.view.find(r.ID)
	if c.wary() && (came || beginsToServe) {
		m.unconfirmedSince = c.now
	}
	if isNewOwner && m.youngUntil == 0 && c.cfg.Self.Owner {
		m.youngUntil, m.youthPresumed = c.now+youngFor, true
	}
	if isNewOwner && !c.cfg.Self.Owner {
		c.heartbeats.allAt = c.now // gossip carries no ages, and a forwarder gets no Acquire
	}
	c.learnYouth(m, r)
	c.endRefusal(m)
}

// mergeDetails takes what another node knows about the same record of a member.
func (c *Core) mergeDetails(m *member, r Record) {
	if r.Boot != m.Boot || r.Seq != m.Seq || r.ID == c.cfg.Self.ID {
		return
	}
	if r.Stopped {
		c.markStopped(m)
	}
	if r.Repaired && m.State == Dead && !m.repairRevoked {
		c.markRepaired(m)
	}
	if m.FenceZone == "" && r.FenceZone != "" {
		m.FenceZone = r.FenceZone
		c.view.records = nil
		c.changed = true
	}
}

// endRefusal puts a member that refused a connection back into the ring if its new record says that
// it serves, for example after a firewall has opened. Refusals expire at a different time on each
// node, and until the last has expired, checks would wait for partitions that the member cannot get.
func (c *Core) endRefusal(m *member) {
	if m.State != membership.Serving || c.now >= m.refused || m.hasExited() {
		return
	}
	if c.standIn.stopping {
		return // this node must not give way to another stand-in that has already exited
	}
	m.refused = 0
	c.do(Dial{m.ID}) // the member may have crashed since it made the record
}

// returned says that a member's absence is over.
func (c *Core) returned() bool {
	over := false
	for i := range c.view.members {
		m := &c.view.members[i]
		switch {
		case m.refused == 0:
		case c.now >= m.refused:
			m.refused, over = 0, true
		default:
			c.arm(m.refused)
		}
	}
	return over
}

// outdated tells a sender that a later run of its name is known, or it would wait for
// answers for ever. Members is not answered: two nodes that are both outdated would go on
// without end.
func (c *Core) outdated(from membership.NodeID, m Message) {
	if _, told := m.(*Members); !told {
		c.sendDirectly(from, &Members{Records: c.view.list(c.now)}) // the table of links is about the later run
	}
}
