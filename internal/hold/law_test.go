package hold

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// An answer is what the owner of one counter says to a request.
type answer int

const (
	granted answer = iota
	refused
	grantedOnFailure // by the local table
	allowedOnFailure // without counting
	deniedOnFailure
	answers
)

func (a answer) allows() bool { return a != refused && a != deniedOnFailure }

func (a answer) verdict(c *owner.Call) limit.Verdict {
	v := limit.Verdict{Rule: c.Rule.Public(), Limit: c.Rule.Capacity(), Allowed: a.allows()}
	if a == granted || a == grantedOnFailure {
		v.Held = c.Cost
		v.InUse = c.Cost
	}
	if a >= grantedOnFailure {
		v.Source = limit.SourceFallback
	}
	return v
}

// A request is the model of one Hold. Its counters have names that no other request uses.
type request struct {
	calls    []owner.Call
	answers  []answer
	gaveUp   bool
	hold     *Hold
	admitted bool
	cost     int64 // what its caller settles it with
}

func newRequest(rng *rand.Rand, name string) *request {
	req := &request{gaveUp: rng.IntN(10) == 0, cost: 100 + rng.Int64N(100)}
	req.admitted = !req.gaveUp
	for i := range 1 + rng.IntN(4) {
		rule := []*algorithm.Rule{budget, slots, shadow, shadow}[rng.IntN(4)]
		a := granted
		if rng.IntN(2) == 0 {
			a = answer(rng.IntN(int(answers)))
		}
		req.calls = append(req.calls, take(fmt.Sprint(name, "/", i), rule, 3))
		req.answers = append(req.answers, a)
		req.admitted = req.admitted && (a.allows() || rule.Shadow)
	}
	return req
}

func (req *request) verdicts() (all []limit.Verdict) {
	if req.gaveUp {
		return nil
	}
	for i, a := range req.answers {
		all = append(all, a.verdict(&req.calls[i]))
	}
	return all
}

// A ledger records what a Registry sends and reports, by counter.
type ledger struct {
	mu    sync.Mutex
	costs map[string][]int64 // of each Settle, repeats included
	first map[string]int     // calls of Config.Send
	ends  map[int64]int      // calls of Config.Ended, by cost

	listed map[string]bool // the counters that a list has named
}

func newLedger() *ledger {
	return &ledger{costs: map[string][]int64{}, first: map[string]int{}, ends: map[int64]int{}, listed: map[string]bool{}}
}

func (l *ledger) sent(c owner.Call) {
	l.repeated(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.first[string(c.Counter)]++
}

func (l *ledger) repeated(c owner.Call) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.costs[string(c.Counter)] = append(l.costs[string(c.Counter)], c.Cost)
}

func (l *ledger) ended(e End) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ends[e.Cost]++
}

func (l *ledger) noteListed(list owner.HoldList) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range list.Holds {
		l.listed[string(h.Name)] = true
	}
}

// audit checks the ledger after all requests have been settled. An admitted call is settled once, either with
// its caller's cost or, by SettleAll, with what it holds, and all calls of a request agree on which.
// A call that was not admitted is settled with 0 if it may have been entered or was listed, and otherwise not at all.
func (l *ledger) audit(t *testing.T, requests []*request) {
	t.Helper()
	for _, req := range requests {
		var charged []int64
		for i, c := range req.calls {
			name := string(c.Counter)
			costs := slices.Compact(l.costs[name])
			switch a := req.answers[i]; {
			case a == refused && !req.gaveUp && !l.listed[name]:
				if len(costs) > 0 {
					t.Fatalf("%s was refused, but settled with %v", name, costs)
				}
			case l.first[name] != 1 || len(costs) != 1:
				t.Fatalf("%s was settled %d times, with %v", name, l.first[name], costs)
			case req.admitted && a.allows():
				charged = append(charged, costs[0])
				l.ends[costs[0]]--
			case costs[0] != 0:
				t.Fatalf("%s was not admitted, but costs %d", name, costs[0])
			}
		}
		for _, cost := range charged {
			if cost != charged[0] || cost != req.cost && cost != req.calls[0].Cost {
				t.Fatalf("the request of %s costs %v, want %d or what it holds", req.calls[0].Counter, charged, req.cost)
			}
		}
	}
	for cost, extra := range l.ends {
		if extra != 0 {
			t.Fatalf("Ended was called %+d times too often with a cost of %d", extra, cost)
		}
	}
}

// A schedule runs random operations on a Registry. Whenever the Registry calls back without a lock, the schedule
// may run more operations inside the callback, as another goroutine could at that moment.
type schedule struct {
	t        *testing.T
	rng      *rand.Rand
	registry *Registry
	ledger   *ledger
	now      int64
	seed     owner.Seed
	depth    int

	all, asking, running []*request
	unanswered           []uint64 // the serials of Settles
}

func newSchedule(t *testing.T, seed uint64) *schedule {
	s := &schedule{t: t, rng: rand.New(rand.NewPCG(seed, 0)), ledger: newLedger(), now: start}
	s.registry = NewRegistry(Config{
		Requester: requesterID, Partitions: partitions, Ended: s.ledger.ended,
		Locate: func(counter []byte) (owner.ID, int) {
			s.interrupt()
			return locate(s.seed, counter)
		},
		Now: func() int64 {
			s.interrupt()
			return s.now
		},
		Send: func(c owner.Call, _ bool) {
			s.ledger.sent(c)
			s.unanswered = append(s.unanswered, c.Hold.Serial)
			s.interrupt()
		},
	})
	return s
}

func isLocked(mu *sync.Mutex) bool {
	if !mu.TryLock() {
		return true
	}
	mu.Unlock()
	return false
}

func (s *schedule) interrupt() {
	for i := range s.registry.shards {
		if isLocked(&s.registry.shards[i].mu) {
			return
		}
	}
	s.depth++
	for s.depth < 3 && s.rng.IntN(2) == 0 {
		s.step()
	}
	s.depth--
}

// pick removes a random element from a list that is not empty.
func pick[T any](rng *rand.Rand, list *[]T) T {
	i := rng.IntN(len(*list))
	picked := (*list)[i]
	*list = slices.Delete(*list, i, i+1)
	return picked
}

func (s *schedule) step() {
	mayScan := !isLocked(&s.registry.relocating)
	switch op := s.rng.IntN(14); {
	case op < 3:
		s.begin()
	case op < 6 && len(s.asking) > 0:
		s.conclude(pick(s.rng, &s.asking))
	case op < 8 && len(s.running) > 0:
		req := pick(s.rng, &s.running)
		req.hold.Settle(req.cost)
		req.hold.Settle(req.cost + 1)
	case op < 11 && len(s.unanswered) > 0:
		s.registry.Acknowledge(pick(s.rng, &s.unanswered))
	case op == 11:
		s.repeat(time.Duration(s.rng.Int64N(int64(3 * time.Second))))
	case op == 12 && mayScan:
		s.registry.SettleAll()
	case op == 13 && mayScan:
		s.seed++
		s.registry.Relocate()
	}
	s.checkCounts()
}

func (s *schedule) begin() {
	req := newRequest(s.rng, fmt.Sprint(len(s.all)))
	s.all = append(s.all, req)
	req.hold = mustBegin(s.t, s.registry, req.calls)
	s.asking = append(s.asking, req)
}

func (s *schedule) conclude(req *request) {
	if admitted := s.registry.Conclude(req.hold, req.calls, req.verdicts()); admitted != req.admitted {
		s.t.Fatalf("Conclude returned %v for %+v", admitted, req)
	}
	if req.admitted {
		s.running = append(s.running, req)
	}
}

func (s *schedule) repeat(after time.Duration) {
	s.now += int64(after)
	again, _ := s.registry.Due(s.now)
	for _, c := range again {
		s.ledger.repeated(c)
		s.unanswered = append(s.unanswered, c.Hold.Serial)
	}
}

// checkCounts compares the Registry's counts with what its shards contain.
func (s *schedule) checkCounts() {
	total := 0
	for i := range s.registry.shards {
		shard := &s.registry.shards[i]
		waiting := 0
		for _, p := range shard.parts {
			if p.state == settling {
				waiting++
			}
		}
		if shard.settling != waiting {
			s.t.Fatalf("shard %d counts %d Settles, but has %d", i, shard.settling, waiting)
		}
		total += len(shard.parts)
	}
	if s.registry.Len() != total {
		s.t.Fatalf("Len is %d, but there are %d parts", s.registry.Len(), total)
	}
}

// finish ends all requests and answers all Settles, without interruptions.
func (s *schedule) finish() {
	s.depth = 3
	for _, req := range s.asking {
		s.conclude(req)
	}
	for _, req := range s.running {
		req.hold.Settle(req.cost)
	}
	for _, serial := range s.unanswered {
		s.registry.Acknowledge(serial)
	}
}

func TestLawEachHeldCallIsSettledOnce(t *testing.T) {
	for seed := range uint64(200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSchedule(t, seed)
			for range 60 {
				s.step()
			}
			s.finish()
			if n := s.registry.Len(); n != 0 {
				t.Fatalf("Len is %d at the end", n)
			}
			s.ledger.audit(t, s.all)
		})
	}
}

// This is the same law on real goroutines, for the race detector.
func TestConcurrentUse(t *testing.T) {
	var seed atomic.Uint64
	var now atomic.Int64
	var r *Registry
	book := newLedger()
	r = NewRegistry(Config{
		Requester: requesterID, Partitions: partitions, Now: now.Load, Ended: book.ended,
		Locate: func(counter []byte) (owner.ID, int) { return locate(owner.Seed(seed.Load()), counter) },
		Send: func(c owner.Call, _ bool) {
			book.sent(c)
			if c.Hold.Serial%2 == 0 { // the other Settles are answered when they are repeated
				r.Acknowledge(c.Hold.Serial)
			}
		},
	})
	repeat := func() {
		again, _ := r.Due(now.Add(int64(repeatEvery)))
		for _, c := range again {
			book.repeated(c)
			r.Acknowledge(c.Hold.Serial)
		}
	}
	relocate := func() {
		seed.Add(1)
		r.Relocate()
	}
	report := func() {
		r.Report(now.Load())
		book.noteListed(r.List(0, now.Load()))
	}

	var done atomic.Bool
	var background, callers sync.WaitGroup
	for _, job := range []func(){repeat, relocate, relocate, report, r.SettleAll} {
		background.Go(func() {
			for !done.Load() {
				job()
				if n := r.Len(); n < 0 {
					t.Errorf("Len is %d", n)
					return
				}
				runtime.Gosched()
			}
		})
	}
	requests := make([][]*request, 4)
	for caller := range requests {
		callers.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(caller), 0))
			for i := range 1000 {
				req := newRequest(rng, fmt.Sprint(caller, ".", i))
				requests[caller] = append(requests[caller], req)
				h, _ := r.Begin(req.calls)
				if r.Conclude(h, req.calls, req.verdicts()) {
					runtime.Gosched()
					h.Settle(req.cost)
				}
			}
		})
	}
	callers.Wait()
	done.Store(true)
	background.Wait()

	repeat()
	if n := r.Len(); n != 0 {
		t.Errorf("Len is %d at the end", n)
	}
	book.audit(t, slices.Concat(requests...))
}
