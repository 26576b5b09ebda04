package hold

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/simkit"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

func TestANodeReportsEachSecondAndThenFallsSilent(t *testing.T) {
	f := newFixture()
	f.onSend = func(c owner.Call) { f.Acknowledge(c.Hold.Serial) }
	var h *Hold
	var got []float64
	for passed := time.Duration(0); passed < 30*time.Second; passed += TendEvery {
		f.now = start + int64(passed)
		switch passed {
		case 2 * time.Second:
			h = f.admit(t, take("long", slots, 1))
		case 4500 * time.Millisecond:
			h.Settle(0)
		case 20 * time.Second:
			f.admit(t, take("between two ticks", slots, 1)).Settle(0)
		}
		if f.Report(f.now) != nil {
			got = append(got, passed.Seconds())
		}
	}
	if want := []float64{2, 3, 4, 5, 6, 7, 20, 21, 22, 23}; !slices.Equal(got, want) {
		t.Errorf("reports after %v seconds, want %v", got, want)
	}
}

func TestANodeWithOnlyChargesReportsLessOften(t *testing.T) {
	f := newFixture()
	var got []float64
	for passed := time.Duration(0); passed < time.Minute; passed += TendEvery {
		f.now = start + int64(passed)
		if passed >= 2*time.Second && passed < 10*time.Second {
			charge := f.Charge([]byte("late"), budget, 1, f.now)
			f.Acknowledge(charge.parts[0].serial)
		}
		if f.Report(f.now) != nil {
			got = append(got, passed.Seconds())
		}
	}
	if want := []float64{2, 7, 12, 17, 22}; !slices.Equal(got, want) {
		t.Errorf("reports after %v seconds, want %v", got, want)
	}
}

func TestAChargeDoesNotCountAsAHold(t *testing.T) {
	f := newFixture()
	f.Charge([]byte("late"), budget, 1, f.now)
	if got := f.PartitionsWithHolds(); got != nil {
		t.Errorf("with only a charge, there are holds in partitions %v", got)
	}
	f.admit(t, take("running", slots, 1))
	_, partition := locate(f.seed, []byte("running"))
	if got := f.PartitionsWithHolds(); !slices.Equal(got, []int{partition}) {
		t.Errorf("there are holds in partitions %v, want only %d", got, partition)
	}
}

func TestListsSayHowFarEachHoldHasCome(t *testing.T) {
	f := newFixture()
	mustBegin(t, f.Registry, []owner.Call{take("asking", slots, 1)})
	f.admit(t, take("running", slots, 1))
	f.admit(t, take("settling cost", budget, 1), take("settling slot", slots, 1)).Settle(1)
	f.now += int64(time.Second)
	got := map[string]owner.HoldState{}
	for _, h := range f.listed() {
		got[string(h.Name)] = h.State
		if _, partition := locate(f.seed, h.Name); !f.Has(partition) || h.Age != time.Second || h.Requester != requesterID {
			t.Errorf("partition %d lists %+v", partition, h)
		}
	}
	want := map[string]owner.HoldState{"asking": owner.Doubtful, "running": owner.Running, "settling cost": owner.Doubtful}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, partition := range []int{-1, partitions} { // the number comes from another node
		if list := f.List(partition, f.now); list.Last != 0 || len(list.Holds) > 0 {
			t.Errorf("partition %d has the list %+v", partition, list)
		}
	}
}

func newOwner() (*owner.Table, *Requesters) {
	table := owner.NewTable(owner.Config{Partitions: partitions})
	for partition := range partitions {
		table.SetPhase(partition, owner.Holding)
	}
	return table, NewRequesters(table)
}

// A pair is a requester and an owner with a link between them, in virtual time. Its rule has room for all requests.
type pair struct {
	*fixture
	simkit.Queue
	rng        *rand.Rand
	link       simkit.Link
	table      *owner.Table
	requesters *Requesters

	charged, held map[string]int64 // the model, by counter
}

func newPair(seed uint64) *pair {
	p := &pair{fixture: newFixture(), rng: rand.New(rand.NewPCG(seed, 0)), charged: map[string]int64{}, held: map[string]int64{}}
	p.Now = start
	p.table, p.requesters = newOwner()
	p.onSend = p.sendSettle
	return p
}

func (p *pair) send(arrive func()) { p.link.Send(&p.Queue, p.rng, arrive) }

func (p *pair) decide(c owner.Call) (v limit.Verdict) {
	c.ID, c.Partition = locate(p.seed, c.Counter)
	if err := p.table.Decide(p.Now, &c, &v); err != nil {
		panic(err)
	}
	return v
}

func (p *pair) sendSettle(c owner.Call) {
	p.send(func() {
		p.decide(c)
		p.send(func() { p.Acknowledge(c.Hold.Serial) })
	})
}

// request starts a request that on_failure admits, whether or not its Take reaches the owner. Most requests end.
func (p *pair) request(t *testing.T) {
	name := simkit.Pick(p.rng, "a", "b", "c")
	req := request{calls: []owner.Call{take(name, budget, 2)}, answers: []answer{allowedOnFailure}}
	h := mustBegin(t, p.Registry, req.calls)
	p.send(func() { p.decide(req.calls[0]) })
	p.Conclude(h, req.calls, req.verdicts())
	if p.rng.IntN(4) == 0 {
		p.held[name] += 2
		return
	}
	cost := p.rng.Int64N(5)
	p.charged[name] += cost
	p.After(time.Duration(p.rng.Int64N(int64(3*time.Second))), func() { h.Settle(cost) })
}

// tick does what a node does every TendEvery.
func (p *pair) tick() {
	p.now += int64(TendEvery)
	p.Advance(TendEvery)
	again, _ := p.Due(p.now)
	for _, c := range again {
		p.sendSettle(c)
	}
	if report := p.Report(p.now); report != nil {
		p.send(func() { p.compare(report) })
	}
	p.requesters.Tend(p.now, func(now int64, _ membership.NodeID) transfer.Life { return transfer.Life{Boot: 1, Heard: now} })
}

func (p *pair) compare(sums *Report) (differing []int) {
	differing = p.requesters.Receive(p.now, "requester", 1, sums)
	for _, partition := range differing {
		lists := &Report{Requester: requesterID, Lists: []owner.HoldList{p.List(partition, p.now)}}
		p.send(func() { p.requesters.Receive(p.now, "requester", 1, lists) })
	}
	return differing
}

// Once the network works again, the owner holds what the requester holds, and has charged each cost exactly once.
func TestLawReportsRepairWhatTheNetworkLost(t *testing.T) {
	for seed := range uint64(100) {
		p := newPair(seed)
		p.link = simkit.Link{Copies: []int{0, 1, 1, 2}, Delays: []time.Duration{TendEvery, 3 * TendEvery}}
		for range 100 {
			p.request(t)
			p.tick()
		}
		p.link = simkit.Reliable(TendEvery)
		for range 100 {
			p.tick()
		}
		for name, charged := range p.charged {
			v := p.decide(owner.Call{Charge: algorithm.Charge{Counter: []byte(name), Rule: budget, Cost: 1, Mode: algorithm.Peek}})
			if got := v.Limit - v.Remaining - v.InUse; got != charged || v.InUse != p.held[name] {
				t.Fatalf("seed %d: %s has %d charged and %d held, want %d and %d", seed, name, got, v.InUse, charged, p.held[name])
			}
		}
		if differing := p.compare(p.Report(p.now + int64(reportEvery))); len(differing) > 0 {
			t.Fatalf("seed %d: the sums of partitions %v still differ", seed, differing)
		}
	}
}

// lists returns a report with the lists of all partitions.
func (f *fixture) lists(requester uint64) *Report {
	report := &Report{Requester: requester}
	for partition := range partitions {
		report.Lists = append(report.Lists, f.List(partition, f.now))
	}
	return report
}

func TestWhenTheHoldsOfASilentRequesterEnd(t *testing.T) {
	for _, c := range []struct {
		name string
		life transfer.Life
		want time.Duration
	}{
		{"it has restarted", transfer.Life{Boot: 3}, TendEvery},
		{"it is gone", transfer.Life{Boot: 2, Gone: true}, goneAfter},
		{"it is gone, but was heard later", transfer.Life{Boot: 2, Gone: true, Heard: start + int64(time.Second)}, time.Second + goneAfter},
		{"it is still a member", transfer.Life{Boot: 2}, deafAfter},
		{"an earlier run is gone", transfer.Life{Boot: 1, Gone: true}, deafAfter},
	} {
		f := newFixture()
		f.admit(t, take("a", slots, 1))
		table, requesters := newOwner()
		requesters.Receive(start, "requester", 2, f.lists(requesterID))
		var passed time.Duration
		for table.Stats().Holds > 0 && passed < time.Minute {
			passed += TendEvery
			requesters.Tend(start+int64(passed), func(int64, membership.NodeID) transfer.Life { return c.life })
		}
		if passed != c.want {
			t.Errorf("%s: the hold ends after %v, want %v", c.name, passed, c.want)
		}
	}
}

func TestSharesAddUpByNode(t *testing.T) {
	_, requesters := newOwner()
	now := start + int64(2*time.Second)
	for holds := 2; holds > 0; holds-- {
		f := newFixture()
		for range holds {
			f.admit(t, take("a", budget, 3), take("other", budget, 1))
			f.now += int64(time.Second)
		}
		requesters.Receive(now, membership.NodeID(fmt.Sprint("node", holds)), 1, f.lists(uint64(holds)))
	}
	id, partition := locate(0, []byte("a"))
	want := []Share{{"node1", 1, 3, time.Second}, {"node2", 2, 6, 2 * time.Second}}
	if got := requesters.Shares(now, partition, id); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A counter that moves takes along the requests that are still asking for it. If such a request is denied, the new
// owner must hear of it at once, or the request would keep a slot until the next report.
func TestADeniedHoldIsWithdrawnIfAListHadIt(t *testing.T) {
	for _, listed := range []bool{false, true} {
		f := newFixture()
		calls := []owner.Call{take("a", slots, 1)}
		h := mustBegin(t, f.Registry, calls)
		if listed {
			f.List(f.partitionOf(calls[0].Hold.Serial), f.now)
		}
		f.Conclude(h, calls, []limit.Verdict{{Rule: slots.Public(), Source: limit.SourceOwner, Reason: limit.InUse}})
		withdrawn := len(f.sent) == 1 && f.sent[0].Cost == 0 && !f.sent[0].fallback
		if withdrawn != listed {
			t.Errorf("listed %t: sent %+v", listed, f.sent)
		}
	}
}
