package transfer

import "github.com/ringlimit/ringlimit/membership"

// Copying partitions as fast as possible takes all the CPU time that a node has. Checks then wait for the CPU, and
// so does each partition that has been released, for which nobody decides. So a node makes the copies that can
// wait one at a time, with pauses. It never delays a copy that ends a failover, replaces a lost replica, or lets a node leave.

// LongestPacing is how many nanoseconds after its first copy a handoff stops making pauses. A handoff that would
// take longer gets shorter pauses, so that no timeout depends on the pace.
const LongestPacing = 60_000 * ms

const (
	// chunksAtOnce is how many full chunks one node sends to another at a time. Nobody decides for a partition that is
	// being pulled, and with more chunks in transit, each takes longer.
	chunksAtOnce = 2
	// partitionsPerChunk is how many small partitions count as one chunk. They travel together, because most of the cost
	// of a small partition is in its messages.
	partitionsPerChunk = 8
	// maxLoad bounds the sum of the loads of the copies that one node sends to another.
	maxLoad = chunksAtOnce * partitionsPerChunk
)

// load returns how much of maxLoad the copy of a partition with so many counters takes.
func (c *Core) load(counters int) int {
	return min(1+counters*partitionsPerChunk/c.cfg.Chunk, partitionsPerChunk)
}

// A pacer spaces out the starts of copies, by their sizes.
type pacer struct {
	next int64 // when the next copy may start
	end  int64 // when the pauses of the current handoff end; 0 between handoffs
}

// start records a copy of some of the counters that are left to copy. It allows pace nanoseconds for each of them,
// or less if the handoff would not end in time.
func (p *pacer) start(now, pace int64, counters, left int) {
	if p.end == 0 {
		p.end = now + LongestPacing
	}
	timeLeft := max(0, p.end-now)
	p.next = now + int64(counters)*min(pace, timeLeft/int64(left))
}

// resetIdlePacers gives the next handoff its full time.
func (c *Core) resetIdlePacers() {
	if len(c.rounds) == 0 {
		c.pullPacer.end = 0
	}
	if len(c.waiting) == 0 {
		c.snapshotPacer.end = 0
	}
}

// isDue reports whether the pacer lets a copy start. If not, it asks for a tick at that time.
func (c *Core) isDue(p *pacer) bool {
	if c.now < p.next {
		c.arm(p.next)
		return false
	}
	return true
}

// paces reports whether a copy of so many counters is spaced out, provided that it can wait.
func (c *Core) paces(counters int) bool { return c.cfg.Pace > 0 && counters > c.cfg.Chunk }

// canWait reports whether an acquisition is in no hurry, because the old holder still decides.
func (r *round) canWait() bool {
	holder := r.find(r.deciding())
	return !r.merging && holder != nil && !holder.released
}

// startPull reports whether a source may begin to send its counters, and records that it does.
func (c *Core) startPull(r *round, s *source) bool {
	switch {
	case c.pulling[s.node]+c.load(s.counters) > maxLoad:
		return false
	case c.draining || !r.canWait():
	case c.fenceAtRisk() && c.isCopying():
		return false
	case c.paces(s.counters):
		if len(c.pulling) > 0 || !c.isDue(&c.pullPacer) {
			return false
		}
		c.pullPacer.start(c.now, c.cfg.Pace, s.counters, c.countersToPull())
	}
	c.pulling[s.node] += c.load(s.counters)
	return true
}

// countersToPull returns the size of the paced pulls that have not started.
func (c *Core) countersToPull() (counters int) {
	for _, p := range c.rounds {
		r := c.parts[p].round
		if !r.canWait() {
			continue
		}
		for i := range r.sources {
			if s := &r.sources[i]; s.step == queued && c.paces(s.counters) {
				counters += s.counters
			}
		}
	}
	return counters
}

// fenceAtRisk reports whether heartbeats or ticks are so late that half of the fence's time is gone. If the fence
// closed, this node would stop deciding, and have to acquire all its partitions again.
func (c *Core) fenceAtRisk() bool { return c.DecideUntil()-c.now < FenceAfter/2 }

// isCopying reports whether this node is pulling a partition or sending a snapshot.
func (c *Core) isCopying() bool {
	for _, n := range c.snapshots {
		if n > 0 {
			return true
		}
	}
	return len(c.pulling) > 0
}

// A formerStandby keeps its complete replica until the new standby has one, so the snapshot can wait.
type formerStandby struct {
	id       membership.NodeID // empty if there is none
	boot     membership.BootID
	counters int // in the partition, when the standby changed
}

// formerStandby returns the node that will have a complete replica of a partition after its standby has changed.
func (c *Core) formerStandby(p int) formerStandby {
	r := &c.parts[p].replica
	if !c.standbyAvailable(p) {
		return formerStandby{} // the latest charges have lost their replica
	}
	if !c.seeded(p) {
		return r.snapshot.former
	}
	counters, _ := c.cfg.Store.Size(p)
	return formerStandby{r.to, r.boot, counters}
}

// pacesSnapshot reports whether a snapshot is large, and can wait.
func (c *Core) pacesSnapshot(s *snapshot) bool {
	if c.draining || s.copied || !c.paces(s.former.counters) {
		return false
	}
	m := c.view.find(s.former.id)
	return m != nil && m.Boot == s.former.boot && !m.gone(c.now)
}

// snapshotMayStart reports whether it is the turn of a pending snapshot.
func (c *Core) snapshotMayStart(p int) bool {
	r := &c.parts[p].replica
	if c.pacesSnapshot(&r.snapshot) {
		return c.snapshots[r.to] == 0 && c.isDue(&c.snapshotPacer)
	}
	return c.snapshots[r.to] < maxLoad && c.snapshots[r.to]+c.snapshotLoad(p) <= maxLoad
}

func (c *Core) snapshotLoad(p int) int {
	counters, _ := c.cfg.Store.Size(p)
	return c.load(counters)
}

// startSnapshot gives a snapshot its turn.
func (c *Core) startSnapshot(p int) {
	r := &c.parts[p].replica
	if c.pacesSnapshot(&r.snapshot) {
		senders := int64(max(1, len(c.view.owners)-1)) // they all send to a node that joins
		c.snapshotPacer.start(c.now, c.cfg.Pace*senders, r.snapshot.former.counters, c.countersToSend(r))
	}
	r.snapshot.step = sending
	r.snapshot.load = c.snapshotLoad(p)
	c.snapshots[r.to] += r.snapshot.load
}

// countersToSend returns the size of the snapshot that is starting, and of the paced snapshots that wait.
func (c *Core) countersToSend(starting *replica) int {
	counters := starting.snapshot.former.counters
	for p := range c.parts {
		r := &c.parts[p].replica
		if r != starting && r.snapshot.step == pending && c.pacesSnapshot(&r.snapshot) {
			counters += r.snapshot.former.counters
		}
	}
	return counters
}

// anyDraining reports whether this node or another is leaving. It must be done within its time.
func (c *Core) anyDraining() bool {
	for i := range c.view.members {
		if m := &c.view.members[i]; m.State == membership.Draining && !m.gone(c.now) {
			return true
		}
	}
	return false
}
