package transfer

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/ring"
)

// The tests in this file scale a handoff down: a chunk has 4 counters instead of 512, and takes as long to copy.
const (
	machinePartitions = 64
	machineChunk      = 4
	machinePace       = 512 * 10_000 / machineChunk
	chunkTime         = 1 * ms
)

// A machine runs cores on one CPU, in virtual time. Ticks and messages wait for it in one queue, and only counters take time.
type machine struct {
	t         *testing.T
	now       int64
	pace      int64
	chunkTime int64
	nodes     []*peer
	rings     map[string]*ring.Ring
	queue     []job

	mostUndecided int   // partitions for which no node decided, at one time
	longestGap    int64 // for which no node decided for a partition
	longestWait   int64 // of a job in the queue
	decidedAt     [machinePartitions]int64
}

// A job is a message, or a tick if it has none.
type job struct {
	to      *peer
	from    membership.NodeID
	message Message
	since   int64
}

// newMachine returns three settled nodes, with so many chunks in each partition.
func newMachine(t *testing.T, pace int64, chunks int) *machine {
	m := &machine{t: t, now: 1_700_000_000_000 * ms, rings: map[string]*ring.Ring{}}
	m.join("a")
	m.pass(1)
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: limit.TokenBucket, Limit: 10, Window: 1000 * time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	for i := range machinePartitions * chunks * machineChunk {
		name := fmt.Append(nil, i)
		call := owner.Call{ID: owner.Seed(1).ID(name), Partition: i % machinePartitions, Charge: algorithm.Charge{Counter: name, Rule: rule, Cost: 1}}
		if err := m.nodes[0].table.Decide(m.now, &call, new(limit.Verdict)); err != nil {
			t.Fatal(err)
		}
	}
	m.join("b")
	m.settle()
	m.join("c")
	m.settle()
	for end := m.now + 600*ms; m.now < end; { // obsolete replicas are dropped
		m.step()
	}
	m.pace, m.chunkTime = pace, chunkTime
	for _, p := range m.nodes {
		p.cfg.Pace = pace
	}
	return m
}

func (m *machine) ringOf(ids []membership.NodeID) *ring.Ring {
	key := fmt.Sprint(ids)
	if m.rings[key] == nil {
		r, err := ring.New(ring.Params{Partitions: machinePartitions, VirtualNodes: 20, Load: 1.25}, ids)
		if err != nil {
			m.t.Fatal(err)
		}
		m.rings[key] = r
	}
	return m.rings[key]
}

func (m *machine) join(id membership.NodeID) *peer {
	p := &peer{table: owner.NewTable(owner.Config{Partitions: machinePartitions})}
	cfg := Config{Self: record(id, membership.Joining), Partitions: machinePartitions, Ring: m.ringOf, Store: p.table, Chunk: machineChunk, Pace: m.pace}
	p.Core = New(cfg, m.now)
	for _, other := range m.nodes {
		p.Learn(m.now, []Record{other.Self()})
	}
	m.nodes = append(m.nodes, p)
	p.Become(m.now, membership.Serving)
	m.announce(p.Self())
	return p
}

func (m *machine) announce(r Record) {
	for _, p := range m.nodes {
		p.Learn(m.now, []Record{r})
	}
}

// settle runs until all partitions and replicas are in place, and returns how long that took.
func (m *machine) settle() time.Duration {
	began := m.now
	for slices.ContainsFunc(m.nodes, func(p *peer) bool { return p.Acquiring()+p.Unguarded() > 0 }) {
		if m.now-began > 300_000*ms {
			m.t.Fatal("the cluster does not settle")
		}
		m.step()
	}
	return time.Duration(m.now - began)
}

// step runs the next job, or waits for one.
func (m *machine) step() {
	next := neverThis
	for _, p := range m.nodes {
		m.enqueue(p)
		next = min(next, p.Next())
	}
	if len(m.queue) == 0 {
		m.pass(next - m.now)
		return
	}
	j := m.queue[0]
	m.queue = m.queue[1:]
	m.longestWait = max(m.longestWait, m.now-j.since)
	m.pass(int64(countersOf(j.message)) * m.chunkTime / machineChunk)
	if j.message == nil {
		j.to.Tick(m.now)
	} else {
		j.to.Receive(m.now, j.from, 1, j.message)
	}
}

// enqueue queues a node's messages, and its tick if that is due.
func (m *machine) enqueue(p *peer) {
	for _, a := range p.Actions() {
		send, ok := a.(Send)
		if i := slices.IndexFunc(m.nodes, func(to *peer) bool { return to.Self().ID == send.To }); ok && i >= 0 {
			m.queue = append(m.queue, job{m.nodes[i], p.Self().ID, send.Message, m.now})
		}
	}
	if p.Next() <= m.now && !slices.ContainsFunc(m.queue, func(j job) bool { return j.to == p && j.message == nil }) {
		m.queue = append(m.queue, job{to: p, since: m.now})
	}
}

// pass lets time pass, and notes the partitions for which nobody decides meanwhile.
func (m *machine) pass(d int64) {
	m.now += d
	if d == 0 {
		return
	}
	undecided := 0
	for p := range machinePartitions {
		if slices.ContainsFunc(m.nodes, func(n *peer) bool { return n.Phase(p) == owner.Holding }) {
			m.decidedAt[p] = m.now
			continue
		}
		undecided++
		m.longestGap = max(m.longestGap, m.now-m.decidedAt[p])
	}
	m.mostUndecided = max(m.mostUndecided, undecided)
}

func countersOf(message Message) (n int) {
	switch m := message.(type) {
	case *AcquireReply:
		for _, a := range m.Answers {
			n += len(a.Chunk.Entries)
		}
	case *Replicate:
		for _, b := range m.Batches {
			n += len(b.Chunk.Entries)
		}
	}
	return n
}

// Twenty chunks in a partition are ten million counters in a real cluster. There, one partition gets 0.1% of the checks.
func TestALargeJoinHoldsUpFewChecks(t *testing.T) {
	join := func(pace int64) *machine {
		m := newMachine(t, pace, 20)
		m.join("d")
		took := m.settle()
		t.Logf("pace %d: took %v; up to %d partitions were undecided, one for %v; a message waited %v",
			pace, took, m.mostUndecided, time.Duration(m.longestGap), time.Duration(m.longestWait))
		return m
	}
	paced, unpaced := join(machinePace), join(0)
	if paced.mostUndecided > 1 {
		t.Error("several partitions were undecided at once")
	}
	if paced.longestWait > 5*chunkTime {
		t.Error("a message waited for more than one pull and one snapshot from each node")
	}
	if paced.longestGap > unpaced.longestGap/3 {
		t.Error("a partition is undecided for almost as long as without a pace")
	}
}

func TestOnlyALargeJoinIsPaced(t *testing.T) {
	for name, tt := range map[string]struct {
		chunks int
		event  func(*machine)
	}{
		"small join": {1, func(m *machine) { m.join("d") }},
		"leave": {4, func(m *machine) {
			m.nodes[2].Drain(m.now)
			m.announce(m.nodes[2].Self())
		}},
		"crash": {4, func(m *machine) {
			m.nodes = m.nodes[:2]
			for _, p := range m.nodes {
				p.Refused(m.now, "c")
			}
		}},
		"the joiner crashes": {4, func(m *machine) {
			m.join("d")
			m.nodes, m.queue = m.nodes[:3], nil
			for _, p := range m.nodes {
				p.Refused(m.now, "d")
			}
		}},
		"leave during a join": {4, func(m *machine) {
			m.join("d")
			m.nodes[2].Drain(m.now)
			m.announce(m.nodes[2].Self())
		}},
	} {
		t.Run(name, func(t *testing.T) {
			took := func(pace int64) time.Duration {
				m := newMachine(t, pace, tt.chunks)
				tt.event(m)
				return m.settle()
			}
			// A snapshot may have started just before the leave.
			if paced, unpaced := took(machinePace), took(0); unpaced == 0 || paced > unpaced+unpaced/20 {
				t.Errorf("it takes %v, and %v without a pace", paced, unpaced)
			}
		})
	}
}

// At this pace, each of the joins would take many minutes.
func TestAHugeJoinSpreadsItsPausesOverTheLongestPacing(t *testing.T) {
	const longest = time.Duration(LongestPacing)
	m := newMachine(t, 500*machinePace, 2)
	for _, id := range []membership.NodeID{"d", "e"} {
		joiner := m.join(id)
		all := joiner.Acquiring()
		for end := m.now + LongestPacing/2; m.now < end; {
			m.step()
		}
		if left := joiner.Acquiring(); left < all/4 || left > all*3/4 {
			t.Errorf("after half of the time, %s lacks %d of %d partitions", id, left, all)
		}
		if took := longest/2 + m.settle(); took > longest+time.Second {
			t.Errorf("the join of %s took %v", id, took)
		}
		for end := m.now + 1000*ms; m.now < end; {
			m.step()
		}
	}
}

// The old holder would end the holds if it heard nothing from their node. A second change of the ring must not hide it.
func TestTheOldHolderOfAHoldGetsHeartbeatsThroughoutAJoin(t *testing.T) {
	m := newMachine(t, 500*machinePace, 2)
	a := m.nodes[0]
	for end := m.now + ringSettles; m.now < end; {
		m.step()
	}
	for _, id := range []membership.NodeID{"d", "e"} {
		m.join(id)
		for end := m.now + 2*ringSettles; m.now < end; {
			m.step()
		}
	}
	waiting := 0
	for p := range machinePartitions {
		a.cfg.Registry = holdsIn(p)
		for _, n := range m.nodes[1:3] {
			if n.Phase(p) != owner.Holding || n.owns(p) {
				continue
			}
			waiting++
			if !a.ownersOfHolds()[n.Self().ID] {
				t.Errorf("%s decides for partition %d, and does not get every heartbeat", n.Self().ID, p)
			}
		}
	}
	if waiting == 0 {
		t.Error("the joins are over")
	}
}

// If a node's fence closed, it would give up the partitions that it has acquired.
func TestAJoinOnAStarvedMachineClosesNoFence(t *testing.T) {
	closings := func(pace int64) (n int) {
		m := newMachine(t, pace, 2)
		m.chunkTime = 50 * ms
		m.join("d")
		for end := m.now + 10_000*ms; m.now < end; {
			m.step()
		}
		for _, p := range m.nodes {
			n += p.Closings()
		}
		return n
	}
	if paced, unpaced := closings(machinePace), closings(0); paced > 0 || unpaced == 0 {
		t.Errorf("fences closed %d times, and %d times without a pace", paced, unpaced)
	}
}

// After its fence has closed during a join, a node first gets back the partitions for which nobody decides.
func TestUndecidedPartitionsAreAcquiredFirst(t *testing.T) {
	m := newMachine(t, machinePace, 4)
	d := m.join("d")
	for d.table.Stats().Holding < 4 {
		m.step()
	}
	var had []int
	for p := range machinePartitions {
		if d.Phase(p) == owner.Holding {
			had = append(had, p)
		}
	}
	d.Suspended(m.now)
	for slices.ContainsFunc(had, func(p int) bool { return d.Phase(p) != owner.Holding }) {
		m.step()
	}
	if holds := d.table.Stats().Holding; holds > len(had)+1 {
		t.Errorf("it had %d partitions, and got them back only when it held %d", len(had), holds)
	}
}
