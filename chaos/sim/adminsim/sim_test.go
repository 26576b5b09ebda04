package adminsim

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
)

var seedsFlag = flag.Int("adminsim.seeds", 0, "how many seeds to run")

const (
	rounds        = 4 // each ends with a recovery and a check
	stepsPerRound = 10
)

func TestAdminWritesKeepTheirPromises(t *testing.T) {
	seeds := longtest.Size(2, 100)
	if *seedsFlag > 0 {
		seeds = *seedsFlag
	}
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			if err := simulate(t, seed, noFault); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestTheModelCatchesPlantedFaults(t *testing.T) {
	longtest.Skip(t)
	for _, fault := range []plantedFault{stoppedClock, falseReceipt, skippedRead, lateWrite} {
		t.Run(string(fault), func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(50) {
				if err := simulate(t, seed, fault); err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("the model has not noticed the fault")
		})
	}
}

var entities = []rules.EntityName{
	{Kind: rules.TierEntity, Name: "pro"},
	{Kind: rules.BlockedEntity, Name: "client=mallory"},
}

// run is the simulation of one seed.
type run struct {
	*cluster
	random *rand.Rand
	model  model
	bodies int // how many were made
	errs   []error
}

func simulate(t *testing.T, seed uint64, fault plantedFault) (err error) {
	initial, err := rules.Parse("rules.yaml", []byte("tiers: {default: [{name: all, algorithm: fixed_window, limit: 1, window: 1h}]}"))
	if err != nil {
		t.Fatal(err)
	}
	bubble.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
		r := &run{cluster: &cluster{t: t, fault: fault, initial: initial}, random: rand.New(rand.NewPCG(seed, 0))}
		r.startMachines()
		r.recoverAndCheck()
		for range rounds {
			for range stepsPerRound {
				r.step()
			}
			r.recoverAndCheck()
		}
		for _, p := range r.processes() {
			p.crash()
		}
		err = cmp.Or(append(r.errs, r.model.checkVersions())...)
	})
	return err
}

func pick[T any](r *run, from ...T) T { return from[r.random.IntN(len(from))] }

func (r *run) startMachines() {
	r.model.skew = pick(r, 0, 0, time.Second, time.Hour)
	for i := range pick(r, 2, 3, 3, 4, 5) {
		skew := time.Duration(r.random.Int64N(int64(r.model.skew) + 1))
		r.machines = append(r.machines, &machine{name: membership.NodeID(fmt.Sprint("node-", i)), dir: r.t.TempDir(), skew: skew})
	}
	for _, m := range r.machines {
		r.start(m)
	}
}

func (r *run) recoverAndCheck() {
	if err := r.recover(); err != nil {
		r.errs = append(r.errs, err)
		return
	}
	for _, name := range entities {
		body, _, _ := r.processes()[0].rules.Entity(name)
		if err := r.model.check(name, string(body)); err != nil {
			r.errs = append(r.errs, err)
		}
	}
}

// step does something to a random machine, and then lets some time pass.
func (r *run) step() {
	m := pick(r, r.machines...)
	switch {
	case m.destroyed:
	case m.process == nil:
		r.start(m)
	default:
		action := pick(r, r.writeOnce, r.writeOnce, r.writeOnce, r.writeOnce, r.writeBurst, r.writeTwiceAtOnce,
			r.abandonDuringPause, r.crashWhileWriting, r.destroyAfterWriting, (*process).crash, r.crashAll, r.repartition, r.repartition)
		action(m.process)
	}
	time.Sleep(pick(r, 0, 0, 10*time.Millisecond, 300*time.Millisecond, 3*time.Second))
}

func (r *run) repartition(*process) {
	sides := pick(r, 1, 2, 2, 3)
	r.partition(func() int { return r.random.IntN(sides) })
}

func (r *run) crashAll(*process) {
	for _, p := range r.processes() {
		p.crash()
	}
}

func (r *run) writeOnce(p *process) { r.record(r.plan(p).commit()) }

func (r *run) writeBurst(p *process) {
	for range 10 {
		r.writeOnce(p)
	}
}

func (r *run) writeTwiceAtOnce(p *process) {
	other := pick(r, r.processes()...)
	attempts := []*attempt{r.plan(p), r.plan(other)}
	var writing sync.WaitGroup
	for _, a := range attempts {
		a.healthy = false
		writing.Go(func() { a.commit() })
	}
	writing.Wait()
	for _, a := range attempts {
		r.record(a)
	}
}

// abandonDuringPause sends a write to a paused node. Its caller gives up at a deadline, and writes to another node.
// The paused node then wakes up and reads the request, perhaps before it notices that the caller is gone.
func (r *run) abandonDuringPause(p *process) {
	other := pick(r, r.processes()...)
	if other == p {
		return
	}
	a := r.plan(p)
	sent := time.Now()
	side := p.machine.side
	r.moveTo(p.machine, pausedSide)
	time.Sleep(pick(r, 200*time.Millisecond, time.Second, 10*time.Second))
	deadline := time.Now()
	r.writeOnce(other)
	r.moveTo(p.machine, side)
	p.hearGossip()

	a.gaveUp = make(chan struct{})
	switch {
	case r.fault == lateWrite:
	case len(p.Others()) > 0 && r.random.IntN(2) == 0:
		time.AfterFunc(latency/2, func() { close(a.gaveUp) })
	default:
		close(a.gaveUp)
	}
	if a.commit().err == nil {
		a.abandoned = true
		r.model.add(&a.write, true)
		a.start, a.end = sent, deadline
	}
}

// pausedSide is the side of the network for a paused node, which neither sends nor answers.
const pausedSide = -1

func (r *run) moveTo(m *machine, side int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m.side = side
}

// crashWhileWriting crashes a node after it has saved a write, and before it answers.
func (r *run) crashWhileWriting(p *process) {
	p.crashAfter = r.random.IntN(2)
	a := r.plan(p).commit()
	p.crash()
	if a.err == nil {
		r.model.add(&a.write, true)
	}
}

// destroyAfterWriting loses a node with its disk as soon as it has answered. That happens once at most, because a
// write only has to survive the loss of one node.
func (r *run) destroyAfterWriting(p *process) {
	r.writeOnce(p)
	if !slices.ContainsFunc(r.machines, func(m *machine) bool { return m.destroyed }) {
		p.crash()
		p.machine.destroyed = true
	}
}

// attempt is a write that may fail.
type attempt struct {
	write
	process      *process
	request      []byte        // nil for a deletion
	gaveUp       chan struct{} // closed when the node notices that the caller has given up
	confirmation live.Confirmation
	err          error
}

func (r *run) plan(p *process) *attempt {
	sources := p.sources()
	a := &attempt{process: p, write: write{machine: p.machine, name: pick(r, entities...), visible: map[*write]bool{}}}
	a.healthy = len(sources) == len(r.machines) && haveSameRules(sources)
	for _, w := range r.model.writes {
		a.visible[w] = w.name == a.name && slices.ContainsFunc(sources, func(s *process) bool { return s.holds(w.name, w.version) })
	}
	r.bodies++
	switch {
	case r.random.IntN(4) == 0:
	case a.name.Kind == rules.TierEntity:
		a.request = fmt.Appendf(nil, `{"rules":[{"name":"all","algorithm":"fixed_window","limit":%d,"window":"1h"}]}`, r.bodies)
	default:
		until := time.Date(2090, 1, r.bodies, 0, 0, 0, 0, time.UTC)
		_, a.request = rules.ListEntry{Client: "mallory", Until: until}.Entity(rules.BlockedEntity)
	}
	return a
}

func (a *attempt) commit() *attempt {
	p := a.process
	var is live.Entry
	a.start = time.Now()
	p.setReading(true)
	a.confirmation, a.err = p.rules.Commit(a.gaveUp, func() (err error) {
		p.setReading(false)
		if a.request == nil {
			_, is, err = p.rules.Delete(a.name, live.Precondition{})
		} else {
			_, is, err = p.rules.Put(a.name, a.request, live.Precondition{})
		}
		return err
	})
	a.end = time.Now().Add(1) // a write that needs no network takes no virtual time
	time.Sleep(time.Nanosecond)
	a.body, a.version = string(is.Body), is.Version
	return a
}

// record gives the model a write that has returned, and checks that the members which have confirmed it enforce it.
func (r *run) record(a *attempt) {
	if a.err != nil {
		if !errors.Is(a.err, live.ErrNotFound) {
			r.errs = append(r.errs, a.err)
		}
		return
	}
	a.confirmed = !a.confirmation.Unconfirmed
	r.model.add(&a.write, false)
	holders := 0
	for _, other := range r.processes() {
		holds := other.holds(a.name, a.version)
		if holds && other != a.process {
			holders++
		}
		if a.healthy && !holds {
			r.errs = append(r.errs, fmt.Errorf("%s lacks the write %v to a healthy cluster", other.machine.name, &a.write))
		}
	}
	if a.confirmed && holders == 0 {
		r.errs = append(r.errs, fmt.Errorf("no other node has the write %v", &a.write))
	}
}
