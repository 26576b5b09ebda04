package transfer

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// A starvedFleet is node a in an overloaded cluster of 20. It is acquiring the partition, and only the owners b and c
// have not answered yet.
type starvedFleet struct {
	*peer
	partition  int
	forwarders []membership.NodeID
}

func newStarvedFleet(t *testing.T) *starvedFleet {
	p, others := fleet(t, 20)
	f := &starvedFleet{p, owned(t, "a", "b", "c")[0], others[2:]}
	f.overload(time.Second)
	return f
}

// overload lets time pass with late ticks. The forwarders answer, and have no counters.
func (f *starvedFleet) overload(d time.Duration) { f.run(d, 5*usualLateness) }

func (f *starvedFleet) run(d time.Duration, lateness int64) {
	for end := f.now + int64(d); f.now < end; {
		f.now = max(f.now+1, f.Next()) + lateness
		f.Tick(f.now)
		f.drain()
		for _, id := range f.forwarders {
			f.deny(id)
			f.hear(id, &HeartbeatReply{At: f.now})
		}
	}
}

func (f *starvedFleet) declareDead(ids ...membership.NodeID) {
	for _, id := range ids {
		f.Learn(f.now, []Record{record(id, Dead)})
	}
	f.drain()
}

// answer has a node answer the latest question about the partition.
func (f *starvedFleet) answer(id membership.NodeID, status Status) {
	f.overload(time.Second)
	ask := f.asked(id)[f.partition]
	answer := Answer{Partition: f.partition, Attempt: ask.Attempt, Status: status, Pulled: ask.Pull}
	if status == Held && ask.Pull {
		answer.Release = 7
	}
	f.hear(id, &AcquireReply{Answers: []Answer{answer}})
}

func TestAStarvedNodeDoesNotStartFromZeroAfterTwoFalseDeaths(t *testing.T) {
	f := newStarvedFleet(t)
	f.declareDead("b", "c")
	f.overload(15 * time.Second)
	f.want(owner.Acquiring, f.partition)

	f.answer("b", Held)
	f.overload(time.Second)
	f.want(owner.Acquiring, f.partition)

	refutal := record("b", membership.Serving)
	refutal.Seq++
	f.Learn(f.now, []Record{refutal})
	f.answer("b", Held)
	f.answer("b", Held)
	f.want(owner.Holding, f.partition)
	if len(said[*Ack](f.peer, "b")) == 0 {
		t.Error("the node holds the partition without b's counters")
	}
}

func TestTheWaitAfterFalseDeathsEnds(t *testing.T) {
	for name, end := range map[string]func(*starvedFleet){
		"after a minute":       func(f *starvedFleet) { f.overload(time.Duration(AskDeadFor) - 5*time.Second) },
		"with the overload":    func(f *starvedFleet) { f.run(3*time.Second, 0) },
		"if one of them exits": func(f *starvedFleet) { f.Refused(f.now, "b") },
	} {
		t.Run(name, func(t *testing.T) {
			f := newStarvedFleet(t)
			f.declareDead("b", "c")
			f.overload(5 * time.Second)
			f.want(owner.Acquiring, f.partition)
			end(f)
			f.overload(time.Second)
			f.want(owner.Holding, f.partition)
		})
	}
}

// In a scale-down, an overloaded node may see members vanish before or after it learns that they have left in order.
func TestAStarvedNodeDoesNotWaitForMembersThatLeft(t *testing.T) {
	goodbye := func(id membership.NodeID) *Members {
		last := record(id, membership.Draining)
		last.Stopped = true
		return &Members{Records: []Record{last}}
	}
	for name, tell := range map[string]func(*starvedFleet, membership.NodeID){
		"its goodbye":       func(f *starvedFleet, id membership.NodeID) { f.hear(id, goodbye(id)) },
		"a relayed goodbye": func(f *starvedFleet, id membership.NodeID) { f.hear(f.forwarders[0], goodbye(id)) },
		"its goaway":        func(f *starvedFleet, id membership.NodeID) { f.Exited(f.now, id, record(id, Dead).Boot) },
	} {
		for order, vanishesFirst := range map[string]bool{" before its death": false, " after its death": true} {
			t.Run(name+order, func(t *testing.T) {
				f := newStarvedFleet(t)
				if vanishesFirst {
					f.declareDead("b", "c")
				}
				tell(f, "b")
				tell(f, "c")
				f.declareDead("b", "c")
				f.overload(time.Second)
				f.want(owner.Holding, f.partition)
			})
		}
	}
}

// In a rollout, b may hand the partition to a member that has already answered, and leave without this node
// hearing its goodbye. That member may have to leave too, so it cannot wait for a minute.
func TestAnOfferEndsTheWaitAfterFalseDeaths(t *testing.T) {
	for name, first := range map[string]Status{"from a member that had nothing": Denied, "from the standby": Copied} {
		t.Run(name, func(t *testing.T) {
			p, others := fleet(t, 20)
			f := &starvedFleet{p, owned(t, "a", "b", "c")[0], others[3:]}
			holder := others[2]
			f.answer(holder, first)
			if first == Copied {
				f.answer(holder, Copied) // the pull
			}
			f.declareDead("b", "c")
			f.overload(time.Second)
			f.asked(holder)

			f.hear(holder, &Offer{Releases: []Release{{Partition: f.partition, Boot: 1}}})
			for range 3 {
				f.answer(holder, Held)
			}
			f.want(owner.Holding, f.partition)
			if len(said[*Ack](f.peer, holder)) == 0 {
				t.Error("the node holds the partition without the offered counters")
			}
		})
	}
}

func TestAStarvedNodeTakesOverFromOneDeadMember(t *testing.T) {
	f := newStarvedFleet(t)
	f.declareDead("b")
	f.answer("c", Denied)
	f.want(owner.Holding, f.partition)
}

func TestAStarvedNodeTakesOverWithItsOwnReplica(t *testing.T) {
	f := newStarvedFleet(t)
	f.hear("b", &Replicate{Batches: []Batch{{Partition: f.partition, Stream: 1, Number: 1, Completes: true}}})
	f.declareDead("b", "c")
	f.overload(time.Second)
	f.want(owner.Holding, f.partition)
}

func TestTheWaitAfterFalseDeathsAsksSeldom(t *testing.T) {
	f := newStarvedFleet(t)
	f.declareDead("b", "c")
	f.overload(time.Second)
	f.asked("b")
	f.run(10*time.Second, 2*usualLateness)
	if n := len(said[*Acquire](f.peer, "b")); n == 0 || n > 70 {
		t.Errorf("b was asked %d times in 10 seconds", n)
	}
}
