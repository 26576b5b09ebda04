package reports

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const partitions = 4

// A rig is a queue, its registry and an owner that can be switched off.
type rig struct {
	t        *testing.T
	now      int64
	queue    *Queue
	registry *hold.Registry
	table    *owner.Table
	down     bool // the owner gets nothing
	mute     bool // the owner charges, but its answers are lost
	settles  int  // that were sent
}

func locate(name []byte) (owner.ID, int) {
	id := owner.Seed(1).ID(name)
	return id, int(id.Hi % partitions)
}

func newRig(t *testing.T, memory int64) *rig {
	r := &rig{t: t, now: int64(1_700_000_040 * time.Second)}
	r.queue = NewQueue(Config{Partitions: partitions, Memory: memory})
	r.table = r.newTable()
	r.registry = hold.NewRegistry(hold.Config{
		Requester: 7, Partitions: partitions, Locate: locate, Now: func() int64 { return r.now },
		Send: func(c owner.Call, _ bool) { r.deliver(c) },
	})
	r.queue.Connect(r.registry)
	return r
}

func (r *rig) newTable() *owner.Table {
	table := owner.NewTable(owner.Config{Partitions: partitions, Now: func() int64 { return r.now }})
	for p := range partitions {
		table.SetPhase(p, owner.Holding)
	}
	return table
}

func (r *rig) deliver(c owner.Call) {
	r.settles++
	if r.down {
		return
	}
	c.ID, c.Partition = locate(c.Counter)
	r.decide(r.table, &c)
	if !r.mute {
		r.registry.Acknowledge(c.Hold.Serial)
	}
}

func (r *rig) decide(table *owner.Table, c *owner.Call) (v limit.Verdict) {
	r.t.Helper()
	if err := table.Decide(r.now, c, &v); err != nil {
		r.t.Fatal(err)
	}
	return v
}

// run lets time pass, and does what a node does meanwhile.
func (r *rig) run(d time.Duration) {
	for end := r.now + int64(d); r.now < end; {
		r.now += int64(hold.TendEvery)
		r.queue.Send(r.now)
		again, _ := r.registry.Due(r.now)
		for _, c := range again {
			r.deliver(c)
		}
	}
}

func call(rule *algorithm.Rule, name string, mode algorithm.Mode, cost int64) *owner.Call {
	c := &owner.Call{Charge: algorithm.Charge{Counter: []byte(name), Rule: rule, Mode: mode, Cost: cost}}
	c.ID, c.Partition = locate(c.Counter)
	return c
}

func (r *rig) allow(rule *algorithm.Rule, name string) {
	r.queue.Add(r.now, call(rule, name, algorithm.Take, 1))
}

func (r *rig) used(table *owner.Table, rule *algorithm.Rule, name string) int64 {
	v := r.decide(table, call(rule, name, algorithm.Peek, 1))
	return v.Limit - v.Remaining
}

func (r *rig) wantUsed(rule *algorithm.Rule, name string, want int64) {
	r.t.Helper()
	if got := r.used(r.table, rule, name); got != want {
		r.t.Errorf("%s has used %d, want %d", name, got, want)
	}
}

func (r *rig) wantEmpty() {
	r.t.Helper()
	if r.queue.Bytes() != 0 || r.registry.Len() != 0 {
		r.t.Errorf("the queue has %d bytes, and the registry %d parts", r.queue.Bytes(), r.registry.Len())
	}
}

func newRule(t *testing.T, alg limit.Algorithm, n int64, window time.Duration) *algorithm.Rule {
	rule, err := algorithm.NewRule(limit.Spec{Algorithm: alg, Limit: n, Window: window})
	if err != nil {
		t.Fatal(err)
	}
	return rule
}

// However long an outage lasts, the counter afterwards equals a counter that saw each request when it was made.
// The window is short enough that no two ticks share a report.
func TestLawReportsCountLikeTimelyChecks(t *testing.T) {
	algorithms := []limit.Algorithm{limit.FixedWindow, limit.SlidingWindowCounter, limit.SlidingWindowLog, limit.TokenBucket}
	for seed := range uint64(80) {
		random := rand.New(rand.NewPCG(seed, 1))
		rule := newRule(t, algorithms[seed%4], 1000, 10*time.Second)
		r := newRig(t, 0)
		model := r.newTable()
		r.down = true
		for range random.IntN(300) {
			for range random.IntN(4) {
				r.allow(rule, "k")
				r.decide(model, call(rule, "k", algorithm.Take, 1))
			}
			r.run(hold.TendEvery)
		}
		r.run(time.Duration(random.IntN(8)) * time.Second)
		r.down, r.mute = false, true
		r.run(time.Second)
		r.mute = false
		r.run(2 * time.Second)
		if got, want := r.used(r.table, rule, "k"), r.used(model, rule, "k"); got != want {
			t.Errorf("seed %d, %v: the counter has %d, and the model %d", seed, rule.Algorithm, got, want)
		}
		r.wantEmpty()
	}
}

func TestReportsMergeWhileTheOwnerIsSilent(t *testing.T) {
	rule := newRule(t, limit.SlidingWindowLog, 1_000_000, 24*time.Hour)
	r := newRig(t, 0)
	r.down = true
	for range 3000 { // five minutes, which is longer than the cost of a hold is repeated
		for k := range 100 {
			r.allow(rule, fmt.Sprint("k", k))
		}
		r.run(hold.TendEvery)
	}
	if r.registry.Len() != partitions || r.queue.Bytes() > 100*256 {
		t.Errorf("%d reports are under way, and the others take %d bytes", r.registry.Len(), r.queue.Bytes())
	}
	r.down, r.settles = false, 0
	r.run(2 * time.Second)
	for k := range 100 {
		r.wantUsed(rule, fmt.Sprint("k", k), 3000)
	}
	if r.settles != 100+partitions {
		t.Errorf("it took %d settles", r.settles)
	}
	r.wantEmpty()
}

func TestReportsAreDroppedWhenTheirWindowHasPassed(t *testing.T) {
	r := newRig(t, 0)
	r.down = true
	r.allow(newRule(t, limit.FixedWindow, 10, 24*time.Hour), "first") // it keeps its lane busy
	r.run(time.Second)
	before := r.queue.Bytes()
	for k := range 1000 {
		r.allow(newRule(t, limit.FixedWindow, 10, time.Minute), fmt.Sprint("k", k))
	}
	r.run(time.Minute + 2*time.Second)
	if r.queue.Bytes() != before || r.registry.Len() != 1 || r.queue.Dropped() != 0 {
		t.Errorf("%d bytes, %d parts, %d dropped", r.queue.Bytes(), r.registry.Len(), r.queue.Dropped())
	}
}

func TestAFullQueueStillCountsItsCounters(t *testing.T) {
	rule := newRule(t, limit.SlidingWindowLog, 100, time.Hour)
	r := newRig(t, 4096)
	for k := range 1000 {
		r.allow(rule, fmt.Sprint("k", k))
	}
	dropped := r.queue.Dropped()
	r.allow(rule, "k0")
	if r.queue.Bytes() > 4096 || dropped < 900 || r.queue.Dropped() != dropped {
		t.Errorf("%d bytes; dropped %d and then %d", r.queue.Bytes(), dropped, r.queue.Dropped())
	}
	r.run(time.Second)
	r.wantUsed(rule, "k0", 2)
	r.wantEmpty()
}

func TestACallInDoubtIsReportedOnlyIfItIsCertainlyUncounted(t *testing.T) {
	rule := newRule(t, limit.SlidingWindowLog, 100, time.Hour)
	r := newRig(t, 0)
	answered := false
	r.queue.AddUnlessCounted(r.now, call(rule, "counted", algorithm.Take, 1), func() (bool, bool) { return answered, answered })
	r.queue.AddUnlessCounted(r.now, call(rule, "refused", algorithm.Take, 1), func() (bool, bool) { return false, answered })
	r.queue.AddUnlessCounted(r.now, call(rule, "silent", algorithm.Take, 1), func() (bool, bool) { return false, false })
	r.queue.AddUnlessCounted(r.now, call(rule, "refunded", algorithm.Take, 3), func() (bool, bool) { return false, answered })
	refund := call(rule, "refunded", algorithm.Refund, 2)
	if !r.queue.Cancel(refund) || r.queue.Cancel(refund) {
		t.Error("exactly one refund of 2 fits into a cost of 3")
	}
	r.run(time.Second)
	answered = true
	r.run(MaxDoubt - time.Second)
	r.wantUsed(rule, "refused", 1)
	r.run(time.Second)
	r.wantUsed(rule, "silent", 0)
	r.wantUsed(rule, "counted", 0)
	r.wantUsed(rule, "refunded", 1)
	r.wantEmpty()
}

func TestAReportDoesNotUndoAReset(t *testing.T) {
	rule := newRule(t, limit.SlidingWindowLog, 100, time.Minute)
	id, partition := locate([]byte("k"))
	for name, reset := range map[string]func(*rig){
		"the owner made the reset": func(r *rig) { r.decide(r.table, call(rule, "k", algorithm.Refund, limit.MaxCost)) },
		"the owner was told":       func(r *rig) { r.table.NoteReset(r.now, id) },
		"the reporter was told": func(r *rig) {
			r.queue.Forget(id)
			r.registry.DropCharges(id, partition)
		},
		"the owner has seen many resets since": func(r *rig) {
			r.decide(r.table, call(rule, "k", algorithm.Refund, limit.MaxCost))
			for i := range uint64(1 << 17) {
				r.table.NoteReset(r.now, owner.ID{Lo: i})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 0)
			r.down = true
			for range 3 {
				r.allow(rule, "k")
				r.run(time.Second)
			}
			r.queue.AddUnlessCounted(r.now-1, call(rule, "k", algorithm.Take, 1), func() (bool, bool) { return false, false })
			reset(r)
			r.run(time.Second)
			r.allow(rule, "k")
			r.down = false
			r.run(MaxDoubt + time.Second)
			r.wantUsed(rule, "k", 1)
			r.wantEmpty()
		})
	}
}

func TestAFullOwnerDropsReportsOfNewCounters(t *testing.T) {
	rule := newRule(t, limit.FixedWindow, 100, time.Hour)
	r := newRig(t, 0)
	r.table = owner.NewTable(owner.Config{Partitions: partitions, Memory: 64 << 10})
	for p := range partitions {
		r.table.SetPhase(p, owner.Holding)
	}
	for k := range 5000 {
		r.allow(rule, fmt.Sprint("k", k))
	}
	r.run(10 * time.Second)
	if stats := r.table.Stats(); stats.Refused == 0 || stats.Bytes > 64<<10 {
		t.Errorf("the owner has %+v", stats)
	}
	r.wantEmpty()
}

func TestAReportSurvivesAChangeOfItsRule(t *testing.T) {
	small := newRule(t, limit.TokenBucket, 10, 1000*time.Hour)
	large := newRule(t, limit.TokenBucket, 1000, 1000*time.Hour)
	slow := newRule(t, limit.TokenBucket, 10, 2000*time.Hour)
	short := newRule(t, limit.SlidingWindowLog, 1000, 3*time.Second)
	long := newRule(t, limit.SlidingWindowLog, 1000, time.Hour)
	for name, c := range map[string]struct{ counted, reported, current *algorithm.Rule }{
		"raised before the outage":      {small, large, large},
		"raised during the outage":      {large, small, large},
		"raised and made faster before": {slow, large, large},
		"raised and made faster during": {large, slow, large},
		"lengthened before the outage":  {short, long, long},
		"lengthened during the outage":  {long, short, long},
	} {
		r := newRig(t, 0)
		r.decide(r.table, call(c.counted, "k", algorithm.Take, 1))
		for range 300 {
			r.allow(c.reported, "k")
		}
		r.run(10 * time.Second)
		if used := r.used(r.table, c.current, "k"); used != 301 {
			t.Errorf("%s: the usage is %d after 301 requests", name, used)
		}
	}
}

func TestARejectedReportIsRepeatedForAWhile(t *testing.T) {
	r := newRig(t, 0)
	r.registry.Charge([]byte("k"), newRule(t, limit.SlidingWindowLog, 10, time.Hour), 1, r.now)
	attempts := 0
	for range 200 {
		r.now += int64(hold.TendEvery)
		again, _ := r.registry.Due(r.now)
		for _, c := range again {
			attempts++
			r.registry.Reject(c.Hold.Serial)
		}
	}
	if attempts != 100 {
		t.Errorf("%d attempts", attempts)
	}
	r.wantEmpty()
}

func TestAReportUnderAFasterRuleDoesNotRefillTheBucket(t *testing.T) {
	fast := newRule(t, limit.TokenBucket, 100, time.Second)
	slow := newRule(t, limit.TokenBucket, 50, time.Hour)
	r := newRig(t, 0)
	r.allow(fast, "k")
	r.decide(r.table, call(slow, "k", algorithm.Take, 50))
	r.run(5 * time.Second)
	r.wantUsed(slow, "k", 50)
}
