package transfer

import (
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// A node that holds or has released a partition is nobody's standby for it: it says so,
// and keeps nothing.
func TestAHolderIsNoStandby(t *testing.T) {
	p, i := holder(t)
	copied := func() Confirmation {
		p.hear("b", &Replicate{Batches: []Batch{{Partition: i, Stream: 3, Number: 4}}})
		return said[*ReplicateReply](p, "b")[0].Confirmations[0]
	}
	want := Confirmation{Partition: i, Stream: 3, Number: 4, Refused: true}
	if got := copied(); got != want {
		t.Errorf("holding: %+v", got)
	}
	p.ask("c", i, true)
	if got := copied(); got != want {
		t.Errorf("released: %+v", got)
	}
}

func TestARefusedBatchIsRepeated(t *testing.T) {
	p, mine := settled(t)
	i := mine[0]
	p.Charge(i, owner.ID{Lo: 1}, 1, 0, "reply")
	p.Replicate(p.now)
	p.drain()
	stream := said[*Replicate](p, "b")[0].Batches[0].Stream
	p.hear("b", &ReplicateReply{[]Confirmation{{Partition: i, Stream: stream + 1, Number: 1, Refused: true}}})
	p.hear("b", &ReplicateReply{[]Confirmation{{Partition: i, Stream: stream + 1, Number: p.ledgers[i].number}}})
	if len(p.replied()) != 0 || p.Partition(i).Standby != "b" {
		t.Error("a receipt of another stream counts")
	}
	p.hear("b", &ReplicateReply{[]Confirmation{{Partition: i, Stream: stream, Number: 1, Refused: true}}})
	if got := p.replied(); len(got) > 0 {
		t.Errorf("%v went out after a refusal", got)
	}
	p.confirmAll("b")
	if got := p.replied(); !slices.Equal(got, []Reply{"reply"}) {
		t.Errorf("after the repeat, the replies are %v", got)
	}
}

func TestARefusedBatchGoesToASubstituteAtOnce(t *testing.T) {
	p, i, standby, third := withOldCounter(t)
	p.chargeSync(t, i, "new")
	b := said[*Replicate](p, standby)[0].Batches[0]
	p.hear(standby, &ReplicateReply{[]Confirmation{{Partition: i, Stream: b.Stream, Number: b.Number, Refused: true}}})
	p.confirmAll(third)
	if len(p.replied()) != 1 {
		t.Error("the reply still waits")
	}
	if got := p.passWith(time.Duration(heartbeatEvery), standby); !slices.Equal(got, []string{"new"}) {
		t.Errorf("the standby catches up with %v", got)
	}
}

// What is lost on the way is sent again, with the same number.
func TestLostBatchesAreSentAgain(t *testing.T) {
	p, mine := settled(t)
	p.Charge(mine[0], owner.ID{Lo: 1}, 1, 0, "reply")
	p.Replicate(p.now)
	p.drain()
	first := said[*Replicate](p, "b")
	p.pass(time.Duration(batchAgain + ms))
	again := said[*Replicate](p, "b")
	if len(first) != 1 || len(again) != 1 || first[0].Batches[0].Number != again[0].Batches[0].Number {
		t.Errorf("first %+v, again %+v", first, again)
	}
}

// withSlowStandby is like guarded, but all replicas are complete, and the standby has the given round trip.
func withSlowStandby(t *testing.T, trip int64) (p *peer, partition int, standby membership.NodeID) {
	p, partition, standby = guarded(t)
	for len(p.confirm("b"))+len(p.confirm("c")) > 0 {
	}
	p.hear(standby, &HeartbeatReply{At: p.now - trip})
	return p, partition, standby
}

func TestARepeatWaitsForARoundTrip(t *testing.T) {
	for name, send := range map[string]func(p *peer, partition int){
		"batch":    func(p *peer, partition int) { p.Charge(partition, owner.ID{Lo: 1}, 1, 100, "does not wait") },
		"snapshot": (*peer).restartSnapshot,
	} {
		patience := map[string]int64{"batch": unhurriedAgain, "snapshot": batchAgain}[name]
		for _, trip := range []int64{0, 25 * ms, longestTrip} {
			p, i, standby := withSlowStandby(t, trip)
			send(p, i)
			p.Replicate(p.now)
			p.pass(time.Duration(trip + patience - ms))
			if n := len(said[*Replicate](p, standby)); n != 1 {
				t.Errorf("%s, round trip of %d ms: sent %d times before an answer was due, want 1", name, trip/ms, n)
			}
			p.pass(time.Duration(batchAgain))
			if n := len(said[*Replicate](p, standby)); n != 1 {
				t.Errorf("%s, round trip of %d ms: repeated %d times after the answer was due, want 1", name, trip/ms, n)
			}
		}
	}
}

func TestOnlyTheFirstRepeatForAWaitingReplyIsEarly(t *testing.T) {
	p, i, standby := withSlowStandby(t, 60*ms)
	p.Charge(i, owner.ID{Lo: 1}, 1, 0, "waits")
	p.Replicate(p.now)
	p.drain()
	var sentAt []int
	for elapsed := range 80 { // then a substitute takes over
		if len(said[*Replicate](p, standby)) > 0 {
			sentAt = append(sentAt, elapsed)
		}
		p.pass(time.Millisecond)
	}
	if want := []int{0, 10}; !slices.Equal(sentAt, want) {
		t.Errorf("the batch was sent after %v ms, want %v", sentAt, want)
	}
}

func TestASlowStandbyGetsMoreTimeWhileNoReplyWaits(t *testing.T) {
	for trip, bypassedAfter := range map[int64]int64{0: 40 * ms, 20 * ms: 200 * ms, 100 * ms: 500 * ms} {
		p, i, first := withSlowStandby(t, trip)
		p.Charge(i, owner.ID{Lo: 1}, 1, 100, "does not wait")
		p.Replicate(p.now)
		p.pass(time.Duration(bypassedAfter - ms))
		if p.recipient(i) != first {
			t.Errorf("round trip of %d ms: the standby was bypassed in less than %d ms", trip/ms, bypassedAfter/ms)
		}
		p.pass(time.Duration(batchAgain))
		if p.recipient(i) == first {
			t.Errorf("round trip of %d ms: the standby was not bypassed after %d ms", trip/ms, bypassedAfter/ms)
		}
	}
}

func TestAWaitingReplyEndsASlowStandbysExtraTime(t *testing.T) {
	p, i, first := withSlowStandby(t, 20*ms)
	p.Charge(i, owner.ID{Lo: 1}, 1, 100, "does not wait")
	p.Replicate(p.now)
	p.pass(100 * time.Millisecond)
	if waits, _ := p.Charge(i, owner.ID{Lo: 2}, 1, 0, "waits"); !waits {
		t.Fatal("the partition no longer has a complete replica")
	}
	p.pass(time.Duration(batchAgain))
	if p.recipient(i) == first {
		t.Error("the reply still waits for a silent standby")
	}
}

// The standby keeps sending messages. It answered one heartbeat after 80 ms, and the next at once.
func TestAnEarlierPauseDelaysARepeatOnlyIfNoReplyWaits(t *testing.T) {
	for slack, want := range map[int64]int64{0: 30 * ms, 100: 270 * ms} {
		p, i, standby := withSlowStandby(t, 80*ms)
		p.hear(standby, &HeartbeatReply{At: p.now})
		p.Charge(i, owner.ID{Lo: 1}, 1, slack, "reply")
		p.Replicate(p.now)
		began := p.now
		for sends := 0; sends < 2 && p.now-began < slowAfter; {
			p.pass(time.Millisecond)
			p.hear(standby, &Members{})
			sends += len(said[*Replicate](p, standby))
		}
		if got := p.now - began; got != want {
			t.Errorf("slack %d: the batch was repeated after %d ms, want %d", slack, got/ms, want/ms)
		}
	}
}

func TestAnEarlierPauseDoesNotDelayTheRepeatOfASnapshot(t *testing.T) {
	p, i, standby := withSlowStandby(t, 80*ms)
	p.hear(standby, &HeartbeatReply{At: p.now})
	p.restartSnapshot(i)
	p.Replicate(p.now)
	p.pass(time.Duration(batchAgain))
	if n := len(said[*Replicate](p, standby)); n != 2 {
		t.Errorf("the snapshot was sent %d times, want 2", n)
	}
}

// A node with a replica that it should not have is told to drop it once another has
// everything, and not before.
func TestAReplicaIsDroppedWhenAnotherIsComplete(t *testing.T) {
	p := newPeer(t, record("b", membership.Serving), record("c", membership.Draining))
	i := owned(t, "a", "b")[0]
	p.deny("b")
	p.deny("c")
	p.hear("c", &Offer{Replicas: []int{i}})
	if len(said[*Drop](p, "c")) != 0 {
		t.Error("the only copy is dropped")
	}
	for len(p.confirm("b")) > 0 {
	}
	p.hear("c", &Offer{Replicas: []int{i}})
	if drops := said[*Drop](p, "c"); len(drops) != 1 || !slices.Equal(drops[0].Partitions, []int{i}) {
		t.Errorf("drops %+v", drops)
	}
	p.hear("b", &Offer{Replicas: []int{i}})
	if len(said[*Drop](p, "b")) != 0 {
		t.Error("the standby is to drop its copy")
	}
}

func TestADropDeletesNothingThatCameAfterItsOffer(t *testing.T) {
	p, i := holder(t)
	p.hear("c", &Ack{[]Release{{i, 1, p.ask("c", i, true).Release}}})
	offer := func() int64 {
		p.passWith(500*time.Millisecond, "c")
		offers := said[*Offer](p, "c")
		return offers[slices.IndexFunc(offers, func(m *Offer) bool { return m.At > p.parts[i].keptAt })].At
	}
	late := &Drop{Partitions: []int{i}, OfferedAt: offer()}
	p.hear("c", &Replicate{Batches: []Batch{{Partition: i, Stream: 1, Number: 1}}})
	p.hear("c", late)
	p.want(owner.Replica, i)
	p.hearDrop("b", i)
	p.want(owner.Replica, i) // only the owner may drop a replica
	p.hear("c", &Drop{Partitions: []int{i}, OfferedAt: offer()})
	p.want(owner.None, i)
}

// A node that keeps a replica asks soon whether it is still needed, and then ever less often.
func TestReplicasAreOfferedLessAndLess(t *testing.T) {
	p, _ := settled(t)
	r := p.Ring()
	for i := range partitions {
		if r.Nodes()[r.Owner(i)] == "b" {
			p.hear("b", &Replicate{Batches: []Batch{{Partition: i, Stream: 1, Number: 1}}})
		}
	}
	offers := func(d time.Duration) (n int) {
		for until := p.now + int64(d); p.now < until; p.pass(100 * time.Millisecond) {
			p.hear("b", &HeartbeatReply{At: p.now})
		}
		for _, m := range said[*Offer](p, "b") {
			if len(m.Replicas) > 0 {
				n++
			}
		}
		return n
	}
	if first, later := offers(time.Second), offers(time.Minute); first < 2 || later < 5 || later > 10 {
		t.Errorf("%d offers in the first second, %d in the next minute", first, later)
	}
}

// hasty is a store in which somebody decides and charges the moment that an
// export is done.
type hasty struct {
	Store
	then func(partition int)
}

func (h *hasty) Export(p int, now int64, from owner.Cursor, most int) ([]owner.Entry, owner.Cursor, bool) {
	entries, next, done := h.Store.Export(p, now, from, most)
	h.then(p)
	return entries, next, done
}

// The account is open before the first export: what is decided just after it is
// in no part of the snapshot.
func TestWhatIsChargedDuringTheSnapshotIsSent(t *testing.T) {
	p := newPeer(t)
	i := owned(t, "a", "b")[0]
	r := rule(t, 5, limit.DurabilityAuto)
	var id owner.ID
	p.cfg.Store = &hasty{p.table, func(partition int) {
		if partition == i && id == (owner.ID{}) {
			id = p.use(i, "k", r)
			p.Charge(i, id, 1, 0, "reply")
		}
	}}
	p.Learn(p.now, []Record{record("b", membership.Serving)})
	p.Replicate(p.now)
	p.drain()
	sent := 0
	for copies := p.confirm("b"); len(copies) > 0; copies = p.confirm("b") {
		for _, c := range copies {
			for _, e := range c.Chunk.Entries {
				if e.ID == id {
					sent++
				}
			}
		}
	}
	if id == (owner.ID{}) || sent == 0 {
		t.Errorf("counter %v was sent %d times", id, sent)
	}
}

// What counts is when the question left, not when the answer came: it may have
// waited in a socket while others went on.
func TestTheFenceCountsFromTheQuestion(t *testing.T) {
	p, mine := settled(t)
	asked := p.now
	p.pass(900 * time.Millisecond)
	p.hear("b", &HeartbeatReply{At: asked})
	if until := p.DecideUntil(); until > asked+FenceAfter {
		t.Errorf("it may decide for %d ms more", (until-p.now)/ms)
	}
	p.pass(150 * time.Millisecond)
	p.want(owner.Released, mine...)
}

// A node whose last peer's process is gone has nobody to lose, and decides on.
func TestTheLastOneIsNotFenced(t *testing.T) {
	p, mine := settled(t)
	p.pass(500 * time.Millisecond)
	p.Refused(p.now, "b")
	p.pass(2 * time.Second)
	p.want(owner.Holding, mine...)
	if p.Fenced() || p.DecideUntil() <= p.now {
		t.Error("it does not decide any more")
	}
}

func TestAConfirmationSendsOnlyChargesThatAreDue(t *testing.T) {
	const slack = 100
	for name, test := range map[string]struct {
		cost    int64
		flushed bool
		due     bool
	}{
		"well within the slack":  {cost: 1},
		"over half of the slack": {cost: slack / 2, due: true},
		"a reply waits":          {cost: slack, due: true},
		"it has missed a flush":  {cost: 1, flushed: true, due: true},
	} {
		t.Run(name, func(t *testing.T) {
			p, mine := settled(t)
			for range batchesAhead {
				charge(p, mine[0], 1, 1, slack, nil)
				p.Replicate(p.now)
			}
			charge(p, mine[0], 1, test.cost, slack, nil)
			if test.flushed {
				p.Replicate(p.now)
			}
			charge(p, mine[0], 2, 1, slack, nil) // must not delay the other counter
			p.drain()
			p.confirm("b")
			sent := len(p.confirm("b")) > 0
			if sent != test.due {
				t.Errorf("sent after the confirmation: %v, want %v", sent, test.due)
			}
			p.pass(time.Duration(flushEvery))
			sent = len(p.confirm("b")) > 0
			if sent == test.due {
				t.Errorf("sent with the next flush: %v, want %v", sent, !test.due)
			}
		})
	}
}

func TestAStarvedNodeRepeatsABatchSoonOnlyIfAReplyWaits(t *testing.T) {
	for slack, want := range map[int64]int{0: 2, 100: 1} {
		p, mine := settled(t)
		p.starve()
		p.confirm("b")
		charge(p, mine[0], 1, 1, slack, nil)
		p.Replicate(p.now)
		p.pass(time.Duration(batchAgain + ms))
		if got := len(p.confirm("b")); got != want {
			t.Errorf("slack %d: the batch was sent %d times, want %d", slack, got, want)
		}
	}
}

func TestAStarvedNodeRepeatsABatchBeforeItBypassesTheStandby(t *testing.T) {
	p, mine := settled(t)
	p.starve()
	p.confirm("b")
	charge(p, mine[0], 1, 1, 100, nil)
	p.Replicate(p.now)
	sent := 0
	for until := p.now + maxStarvation + batchAgain; sent < 2 && p.now < until; {
		p.pass(time.Duration(batchAgain))
		sent += len(said[*Replicate](p, "b"))
	}
	if p.stalled("b") {
		t.Error("the standby counts as stalled")
	}
	if sent != 2 {
		t.Errorf("the batch was sent %d times, want 2", sent)
	}
}

func TestCountersThatAreTakenBackStayDue(t *testing.T) {
	for name, takeBack := range map[string]func(*ledger){
		"for a new standby":     (*ledger).requeue,
		"from too long a batch": func(l *ledger) { l.cut(l.sent[0].number, 0) },
	} {
		p, mine := settled(t)
		charge(p, mine[0], 1, 1, 100, nil)
		p.Replicate(p.now)
		charge(p, mine[0], 2, 1, 100, nil)
		l := &p.ledgers[mine[0]]
		takeBack(l)
		if _, ok := l.batch(p.now); !ok {
			t.Errorf("a counter that was taken back %s waits for another flush", name)
		}
	}
}
