package transfer

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// onDisk is a counter with so many charges, as a disk has it: its window of an hour is a
// second old.
func onDisk(t testing.TB, name string, charged int64) owner.Entry {
	state := algorithm.Shipped{A: 1000 * ms, B: int64(time.Hour) - 1000*ms, C: charged}
	return owner.Entry{ID: owner.Seed(1).ID([]byte(name)), Name: []byte(name), Rule: rule(t, 100, limit.DurabilityAuto), State: state}
}

func (p *peer) keep(partition int, age time.Duration, entries ...owner.Entry) {
	p.Keep(p.now, partition, p.now-int64(age), entries)
	p.drain()
}

// charges is what a counter was charged by this node's table.
func (p *peer) charges(partition int, name string) int64 {
	for _, e := range p.table.ExportThese(partition, p.now, []owner.ID{owner.Seed(1).ID([]byte(name))}) {
		return e.State.C
	}
	return 0
}

// disks is which partitions were offered to a node because they were read from the disk.
func (p *peer) disks(to membership.NodeID) (all []int) {
	for _, m := range said[*Offer](p, to) {
		all = append(all, m.Disks...)
	}
	return all
}

// theirs is a partition that another node owns beside a, and that a would not own next.
func (p *peer) theirs(id membership.NodeID) int {
	for i := range partitions {
		if p.view.owner(i) == id && !p.isStandby(i) {
			return i
		}
	}
	p.t.Fatalf("%s owns nothing; choose other names", id)
	return 0
}

// What a node has read before it serves is a replica: others may pull it, and the node
// begins with it.
func TestADiskIsAReplica(t *testing.T) {
	p := &peer{t: t, table: owner.NewTable(owner.Config{Partitions: partitions}), now: int64(1_700_003_700) * int64(time.Second)}
	p.Core = New(Config{Self: record("a", membership.Joining), Partitions: partitions, Ring: ringOf, Store: p.table, Chunk: 100}, p.now)
	p.keep(1, time.Minute, onDisk(t, "k", 3), onDisk(t, "l", 4))
	p.keep(1, 2*time.Hour, onDisk(t, "expired", 5))
	p.want(owner.Replica, 1)
	if n, _ := p.table.Size(1); n != 2 {
		t.Errorf("%d counters, not the two that have not expired", n)
	}
	if part := p.ask("c", 1, true); part.Status != Copied || len(part.Chunk.Entries) != 2 {
		t.Errorf("c is sent %+v", part)
	}
	p.Refused(p.now, "c")
	p.Become(p.now, membership.Serving)
	p.want(owner.Holding, 1)
	if n := p.charges(1, "k"); n != 3 {
		t.Errorf("it begins with %d charges, not 3", n)
	}
}

// Nobody waits for a disk that comes late, and it is not dropped before the owner has read it.
func TestALateDiskIsOfferedUntilItIsPulled(t *testing.T) {
	p := newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
	p.deny("b")
	p.deny("c")
	i := p.theirs("b")
	p.pass(time.Second)
	p.disks("b")
	p.keep(i, time.Minute, onDisk(t, "k", 3))
	p.pass(250 * time.Millisecond)
	if offered := p.disks("b"); len(offered) < 2 || offered[0] != i {
		t.Fatalf("b is offered %v", offered)
	}
	p.hearDrop("b", i)
	p.want(owner.Replica, i)
	p.ask("b", i, true)
	p.keep(i, time.Minute, onDisk(t, "l", 3))
	p.hearDrop("b", i)
	p.want(owner.Replica, i) // l came after b had pulled
	p.ask("b", i, true)
	p.pass(time.Second)
	if offered := p.disks("b"); len(offered) > 1 {
		t.Errorf("b has it and is offered %v", offered)
	}
	p.hearDrop("b", i)
	p.want(owner.None, i)
}

// An owner of a version that knows no disks is not told for ever, or a node could not leave it.
func TestAnOwnerThatKnowsNoDisks(t *testing.T) {
	p := newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
	i := p.theirs("b")
	p.keep(i, time.Minute, onDisk(t, "k", 3))
	for range 110 {
		p.pass(100 * time.Millisecond)
		p.hear("b", &HeartbeatReply{At: p.now})
		p.hear("c", &HeartbeatReply{At: p.now})
	}
	if n := len(p.disks("b")); n != diskOffers {
		t.Errorf("offered %d times", n)
	}
	p.hearDrop("b", i)
	p.want(owner.None, i)
}

// An owner that has asked has many partitions to pull, and gets all of them.
func TestAnOwnerThatTakesItsTime(t *testing.T) {
	p := newPeer(t, record("b", membership.Serving), record("c", membership.Serving))
	i := p.theirs("b")
	p.keep(i, time.Minute, onDisk(t, "k", 3))
	p.ask("b", i, false)
	for range 2 * diskOffers {
		p.pass(100 * time.Millisecond)
		p.hear("b", &HeartbeatReply{At: p.now})
		p.hear("c", &HeartbeatReply{At: p.now})
	}
	p.hearDrop("b", i)
	if part := p.ask("b", i, true); len(part.Chunk.Entries) != 1 {
		t.Errorf("b is sent %+v", part)
	}
}

// The holder decides on while it merges what another has read, and its standby gets that, too.
func TestAHolderMergesALateDisk(t *testing.T) {
	p, mine := settled(t)
	i := mine[0]
	id := p.use(i, "k", rule(t, 100, limit.DurabilityAuto))
	p.hear("b", &Offer{Disks: []int{i}})
	ask := said[*Acquire](p, "b")[0].Asks[0]
	p.hear("b", &AcquireReply{Answers: []Answer{{Partition: i, Attempt: ask.Attempt, Status: Copied}}})
	p.want(owner.Holding, i)
	p.hear("b", &AcquireReply{Answers: []Answer{{Partition: i, Attempt: ask.Attempt, Status: Copied, Pulled: true, Chunk: Chunk{Entries: []owner.Entry{onDisk(t, "k", 7)}}}}})
	if n := p.charges(i, "k"); n != 7 {
		t.Errorf("%d charges after the merge, not 7", n)
	}
	if !slices.ContainsFunc(p.confirm("b"), func(b Batch) bool {
		return b.Partition == i && slices.ContainsFunc(b.Chunk.Entries, func(e owner.Entry) bool { return e.ID == id && e.State.C == 7 })
	}) {
		t.Error("the standby does not get it")
	}
}

// A node may read its own disk late, while it holds. Released counters stay as they are.
func TestALateDiskOfTheHolder(t *testing.T) {
	p, i := holder(t)
	p.keep(i, time.Minute, onDisk(t, "k", 3))
	if n := p.charges(i, "k"); n != 3 {
		t.Errorf("%d charges, not 3", n)
	}
	given := p.ask("c", i, true)
	late := onDisk(t, "k", 9)
	p.keep(i, time.Minute, late)
	late.Name[0] = 'x' // the caller's buffer
	if n := p.charges(i, "k"); n != 3 {
		t.Errorf("%d charges in what was released, not 3", n)
	}
	p.hear("c", &Ack{[]Release{{i, 1, given.Release}}})
	p.pass(110 * time.Millisecond)
	if offered := p.disks("c"); !slices.Contains(offered, i) || p.charges(i, "k") != 9 {
		t.Errorf("c is offered %v, with %d charges", offered, p.charges(i, "k"))
	}
}

// What is read while a partition is on its way here counts, and if it turns out to be another's,
// that one gets it.
func TestALateDiskOfAPartitionThatMoves(t *testing.T) {
	p := newPeer(t, record("b", membership.Serving), record("c", membership.Joining))
	i := -1
	for _, own := range owned(t, "a", "b") {
		if r := ringOf([]membership.NodeID{"a", "b", "c"}); r.Nodes()[r.Owner(own)] == "c" {
			i = own
		}
	}
	if i < 0 {
		t.Fatal("c would take nothing from a; choose other names")
	}
	other := owned(t, "a", "b", "c")[0]
	p.want(owner.Acquiring, i, other)
	p.keep(i, time.Minute, onDisk(t, "k", 3))
	p.keep(other, time.Minute, onDisk(t, "k", 3))
	p.Learn(p.now, []Record{{ID: "c", Boot: 1, Seq: 2, State: membership.Serving, Owner: true}})
	p.deny("b")
	p.deny("c")
	p.want(owner.Holding, other)
	if n := p.charges(other, "k"); n != 3 {
		t.Errorf("it begins with %d charges, not 3", n)
	}
	p.want(owner.Replica, i)
	p.pass(110 * time.Millisecond)
	if offered := p.disks("c"); !slices.Contains(offered, i) {
		t.Errorf("c is offered %v", offered)
	}
	if part := p.ask("c", i, true); len(part.Chunk.Entries) != 1 {
		t.Errorf("c is sent %+v", part)
	}
}

// A node that acquires its own partitions again has a standby that knows them, but not what was
// read meanwhile.
func TestALateDiskGetsToTheStandby(t *testing.T) {
	p, mine := settled(t)
	p.now += 2 * FenceAfter
	p.Tick(p.now) // the fence closes
	p.hear("b", &HeartbeatReply{At: p.now})
	p.want(owner.Acquiring, mine...)
	p.keep(mine[0], time.Minute, onDisk(t, "k", 7))
	p.deny("b")
	p.want(owner.Holding, mine...)
	copies := p.confirm("b")
	if len(copies) != 1 || copies[0].Partition != mine[0] || len(copies[0].Chunk.Entries) != 1 {
		t.Errorf("the standby is sent %+v", copies)
	}
}

// What is only from the disk stays there when the node goes: if nobody serves, nobody
// is waited for.
func TestLeavingWithADiskThatNobodyWants(t *testing.T) {
	p := &peer{t: t, table: owner.NewTable(owner.Config{Partitions: partitions}), now: int64(1_700_003_700) * int64(time.Second)}
	p.Core = New(Config{Self: record("a", membership.Joining), Partitions: partitions, Ring: ringOf, Store: p.table, Chunk: 100}, p.now)
	p.Learn(p.now, []Record{record("b", membership.Joining)})
	p.keep(1, time.Minute, onDisk(t, "k", 3))
	p.Become(p.now, membership.Draining)
	if _, copies := p.Left(); copies != 0 || !p.Drained() {
		t.Errorf("%d copies would go with it; drained: %v", copies, p.Drained())
	}
	p.Learn(p.now, []Record{{ID: "b", Boot: 1, Seq: 2, State: membership.Serving, Owner: true}})
	if p.Drained() {
		t.Error("it goes before b, which serves now, has read the disk")
	}
	p.hear("b", &Replicate{Batches: []Batch{{Partition: 1, Stream: 1, Number: 1}}})
	p.Refused(p.now, "b")
	if _, copies := p.Left(); copies != 1 {
		t.Errorf("%d copies would go with it, not the one that b has sent", copies)
	}
}
