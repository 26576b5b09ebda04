package transfer

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// fleet returns node a in a cluster of the given size. Only a, b and c own partitions.
func fleet(t *testing.T, size int) (p *peer, others []membership.NodeID) {
	others = []membership.NodeID{"b", "c"}
	for i := 3; i < size; i++ {
		others = append(others, membership.NodeID(fmt.Sprintf("n%03d", i)))
	}
	view := membership.View{Members: []membership.Member{{ID: "a", Boot: 1, Seq: 1, State: membership.Joining, Owner: true}}}
	var records []Record
	for i, id := range others {
		m := membership.Member{ID: id, Boot: 1, Seq: 1, State: membership.Serving, Owner: i < 2}
		view.Members = append(view.Members, m)
		records = append(records, RecordOf(m))
	}
	p = newPeer(t, records...)
	p.Members(p.now, view)
	return p, others
}

// settledFleet is fleet after node a has its partitions and their replicas.
func settledFleet(t *testing.T, size int) (*peer, []membership.NodeID) {
	p, others := fleet(t, size)
	for _, id := range others {
		p.deny(id)
	}
	p.converse(10*time.Second, others...)
	return p, others
}

// traffic counts messages by their receiver.
type traffic struct{ heartbeats, acquires map[membership.NodeID]int }

// converse lets time pass while the given peers answer heartbeats and batches.
func (p *peer) converse(d time.Duration, answering ...membership.NodeID) traffic {
	sent := traffic{map[membership.NodeID]int{}, map[membership.NodeID]int{}}
	for range d / (10 * time.Millisecond) {
		p.pass(10 * time.Millisecond)
		for len(p.wants) > 0 {
			send, _ := p.wants[0].(Send)
			p.wants = p.wants[1:]
			var reply Message
			switch m := send.Message.(type) {
			case *Acquire:
				sent.acquires[send.To]++
			case *Heartbeat:
				sent.heartbeats[send.To]++
				reply = &HeartbeatReply{At: m.At}
			case *Probe:
				reply = &ProbeReply{}
			case *Replicate:
				receipts := &ReplicateReply{}
				for _, b := range m.Batches {
					receipts.Confirmations = append(receipts.Confirmations, Confirmation{Partition: b.Partition, Stream: b.Stream, Number: b.Number})
				}
				reply = receipts
			}
			if reply != nil && slices.Contains(answering, send.To) {
				p.hear(send.To, reply)
			}
		}
	}
	return sent
}

// tickLate makes the next tick late.
func (p *peer) tickLate() {
	p.now = p.Next() + 300*ms
	p.Tick(p.now)
	p.hear("b", &HeartbeatReply{At: p.now})
}

func (p *peer) starve() {
	p.tickLate()
	p.tickLate()
}

func TestAnIdleNodeSendsAtMostTenHeartbeatsPerSecond(t *testing.T) {
	// A small cluster rests, except for one beat after each routine test of a link.
	for size, want := range map[int]int{3: 102, 20: 200, 200: 200} {
		p, others := settledFleet(t, size)
		sent := p.converse(20*time.Second, others...).heartbeats
		total := 0
		for _, n := range sent {
			total += n
		}
		if total != want || len(sent) != len(others) {
			t.Errorf("%d members: %d heartbeats to %d peers in 20 s", size, total, len(sent))
		}
	}
}

func TestANodeStopsRestingWhenSomethingHappens(t *testing.T) {
	for name, second := range map[string]func(p *peer, others []membership.NodeID) traffic{
		"a peer is silent": func(p *peer, others []membership.NodeID) traffic {
			return p.converse(time.Second, others[0])
		},
		"it replicates": func(p *peer, others []membership.NodeID) traffic {
			p.view.find(others[0]).replicated = p.now
			return p.converse(time.Second, others...)
		},
	} {
		p, others := settledFleet(t, 3)
		p.converse(10*time.Second, others...)
		if sent := second(p, others).heartbeats[others[0]]; sent < 4 {
			t.Errorf("%s: %d heartbeats to one peer in a second", name, sent)
		}
	}
}

func TestAnySinglePeerKeepsTheFenceOpen(t *testing.T) {
	for _, size := range []int{3, 7, 60} {
		for i := range size - 1 {
			p, others := settledFleet(t, size)
			if i%2 == 1 {
				p.starve()
			}
			p.converse(3*time.Second, others[i])
			if p.Closings() != 0 {
				t.Fatalf("%d members: the fence closed although %s answers", size, others[i])
			}
			p.converse(1100 * time.Millisecond)
			if !p.Fenced() {
				t.Fatalf("%d members: the fence is open although no peer answers", size)
			}
		}
	}
}

// Its latest heartbeat may be seconds old, but it has missed none.
func TestAMemberThatWithdrawsIsStillReachable(t *testing.T) {
	p, others := settledFleet(t, 60)
	for _, id := range others {
		p.Learn(p.now, []Record{{ID: id, Boot: 1, Seq: 2, State: membership.Joining}})
		if p.unreached(p.view.find(id)) {
			t.Fatalf("%s counts as unreached", id)
		}
	}
}

// holdsIn is a registry with holds in one partition.
type holdsIn int

func (h holdsIn) Has(partition int) bool     { return partition == int(h) }
func (holdsIn) In(int, int64) []owner.Hold   { return nil }
func (h holdsIn) PartitionsWithHolds() []int { return []int{int(h)} }

func TestTheOwnerOfAHoldGetsEveryHeartbeat(t *testing.T) {
	p, others := settledFleet(t, 60)
	for i := range partitions {
		p.cfg.Registry = holdsIn(i)
		to := p.Partition(i).Owner
		if to == "a" {
			to = p.Partition(i).Standby
		}
		if n := p.converse(time.Second, others...).heartbeats[to]; n != 10 {
			t.Errorf("partition %d: %s got %d heartbeats in a second", i, to, n)
		}
	}
}

// onlyCharges is a registry with fallback reports in every partition, and without holds.
type onlyCharges struct{}

func (onlyCharges) Has(int) bool               { return true }
func (onlyCharges) In(int, int64) []owner.Hold { return nil }
func (onlyCharges) PartitionsWithHolds() []int { return nil }

func TestFallbackReportsCauseNoHeartbeats(t *testing.T) {
	p, others := settledFleet(t, 30)
	p.cfg.Registry = onlyCharges{}
	heartbeats := 0
	for _, n := range p.converse(time.Second, others...).heartbeats {
		heartbeats += n
	}
	if heartbeats > 10 {
		t.Errorf("%d heartbeats in a second, want at most 10", heartbeats)
	}
}

func TestLargeClustersRepeatQuestionsWithBackoff(t *testing.T) {
	for size, want := range map[int][2]int{3: {250, 251}, 60: {6, 9}} {
		p, others := fleet(t, size)
		if n := p.converse(5*time.Second, others...).acquires["b"]; n < want[0] || n > want[1] {
			t.Errorf("%d members: asked %d times in 5 s, want %d to %d", size, n, want[0], want[1])
		}
	}
}

func TestStarvationIsBoundedAndPasses(t *testing.T) {
	p, others := settledFleet(t, 3)
	p.tickLate()
	if p.Starvation() != 0 {
		t.Errorf("starvation is %d after a single pause", p.Starvation())
	}
	p.starve()
	if p.Starvation() != maxStarvation {
		t.Errorf("starvation is %d after several late ticks", p.Starvation())
	}
	p.converse(5*time.Second, others...)
	if p.Starvation() != 0 {
		t.Errorf("starvation is still %d after 5 s", p.Starvation())
	}
}

func TestACongestedNodeBypassesAStandbyWhenRepliesWait(t *testing.T) {
	p, _ := settledFleet(t, 20)
	i := owned(t, "a", "b", "c")[0]
	first := p.recipient(i)
	p.starve()
	p.Charge(i, owner.ID{Lo: 1}, 1, 100, "does not wait")
	p.Replicate(p.now)
	p.converse(500*time.Millisecond, "n003")
	if p.recipient(i) != first {
		t.Fatal("the standby was bypassed although no reply waits")
	}
	p.Charge(i, owner.ID{Lo: 2}, 1, 0, "waits")
	p.Replicate(p.now)
	p.pass(time.Duration(silentAfter))
	if p.recipient(i) == first {
		t.Error("the reply still waits for a silent standby")
	}
}

func TestACongestedNodeAsksANewMemberBeforeItGivesUp(t *testing.T) {
	p, others := settledFleet(t, 20)
	p.Learn(p.now, []Record{record("new", membership.Joining)})
	p.converse(2500*time.Millisecond, others...)
	p.starve()
	p.Refused(p.now, "b")
	p.Refused(p.now, "c")
	if !slices.Contains(p.Awaited(), "new") {
		t.Fatal("the new member is not awaited")
	}
	p.converse(2100*time.Millisecond, others[2:]...)
	if slices.Contains(p.Awaited(), "new") {
		t.Error("the new member is still awaited")
	}
}

func TestACongestedNodeKeepsItsCountersForANewMember(t *testing.T) {
	p, others := settledFleet(t, 20)
	p.Learn(p.now, []Record{record("new", membership.Joining)})
	p.converse(2500*time.Millisecond, others...)
	for _, id := range others {
		p.view.find(id).State = membership.Draining
	}
	if !p.nobodyTakes() {
		t.Fatal("a healthy node waits for a member that does not answer")
	}
	p.starve()
	if p.nobodyTakes() {
		t.Error("a starved node gives up on a member that it may not have dialed")
	}
}

func TestAStarvedNodeRepeatsQuestionsWithinItsBudget(t *testing.T) {
	p, others := fleet(t, 6)
	ask := func(d time.Duration) (questions int) {
		for end := p.now + int64(d); p.now < end; {
			p.now = p.Next() + 2*usualLateness
			p.Tick(p.now)
			for _, id := range others {
				p.hear(id, &HeartbeatReply{At: p.now})
				questions += len(said[*Acquire](p, id))
			}
		}
		return questions
	}
	ask(4 * time.Second)
	if n := ask(4 * time.Second); n < len(others) || n > 35 {
		t.Errorf("%d questions in 4 s without an answer, want %d to 35", n, len(others))
	}
	p.hear("c", &AcquireReply{})
	if n := ask(time.Second); n < 35 {
		t.Errorf("%d questions in the second after an answer, want at least 35", n)
	}
}

func TestUnansweredOffersDoNotOverdrawTheBudget(t *testing.T) {
	p, others := settledFleet(t, 3)
	p.Become(p.now, membership.Draining)
	p.starve()
	offers := 0
	for end := p.now + 20_000*ms; p.now < end; {
		p.now = p.Next() + 2*usualLateness
		p.Tick(p.now)
		for _, id := range others {
			p.hear(id, &HeartbeatReply{At: p.now})
			offers += len(said[*Offer](p, id))
		}
		p.cfg.Budget.SpendAvailable(p.now, 1000) // reports take the rest
		if !p.cfg.Budget.Allows(p.now) {
			t.Fatal("the offers hold up urgent repeats")
		}
	}
	if offers < 20 {
		t.Errorf("%d offers in 20 s, want at least one each second", offers)
	}
}

func TestOffersWaitUntilTheBudgetCoversThem(t *testing.T) {
	p, others := settledFleet(t, 30)
	p.Become(p.now, membership.Draining)
	p.starve()
	rounds := 0
	for end := p.now + 10_000*ms; p.now < end; {
		p.now = p.Next() + 2*usualLateness
		p.cfg.Budget.SpendAvailable(p.now, max(0, p.cfg.Budget.Available(p.now)-1)) // reports leave very little
		p.Tick(p.now)
		offers := 0
		for _, id := range others {
			p.hear(id, &HeartbeatReply{At: p.now})
			offers += len(said[*Offer](p, id))
		}
		rounds += min(1, offers)
	}
	if rounds < 5 || rounds > 11 {
		t.Errorf("%d rounds of offers in 10 s, want about one each second", rounds)
	}
}

func TestAMemberThatHasExitedStaysOutOfTheRing(t *testing.T) {
	p, others := settledFleet(t, 4)
	p.Exited(p.now, "c", 2)
	if p.Ring().Index("c") < 0 {
		t.Fatal("the exit of another process has removed the member")
	}
	p.Exited(p.now, "c", 1)
	p.Refused(p.now, "c")
	late := record("c", membership.Serving)
	late.Seq++
	p.Learn(p.now, []Record{late})
	if sent := p.converse(2*time.Duration(refusedFor), others...); sent.heartbeats["c"]+sent.acquires["c"] > 0 || p.Ring().Index("c") >= 0 {
		t.Errorf("the ring has %v, and the traffic is %v", p.Ring().Nodes(), sent)
	}
	late.Boot++
	p.Learn(p.now, []Record{late})
	if p.Ring().Index("c") < 0 {
		t.Error("the member's next process is not in the ring")
	}
}
