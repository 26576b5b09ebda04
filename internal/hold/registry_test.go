package hold

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	requesterID = 7
	partitions  = 4
	start       = int64(1000 * time.Hour)
)

var (
	budget = newRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 1000, Window: time.Hour}, false)
	shadow = newRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 1000, Window: time.Hour}, true)
	slots  = newRule(limit.Spec{Algorithm: limit.Concurrency, Limit: 1000}, false)
)

func newRule(spec limit.Spec, shadow bool) *algorithm.Rule {
	rule, err := algorithm.NewRule(spec)
	if err != nil {
		panic(err)
	}
	rule.Shadow = shadow
	return rule
}

func locate(seed owner.Seed, counter []byte) (owner.ID, int) {
	id := seed.ID(counter)
	return id, int(id.Hi >> 62)
}

// take returns a call that holds its cost.
func take(counter string, rule *algorithm.Rule, cost int64) owner.Call {
	ref := algorithm.HoldRef{Kind: algorithm.Exact}
	return owner.Call{Charge: algorithm.Charge{Counter: []byte(counter), Rule: rule, Cost: cost, Mode: algorithm.Take, Hold: ref}}
}

func mustBegin(t testing.TB, r *Registry, calls []owner.Call) *Hold {
	t.Helper()
	h, err := r.Begin(calls)
	if h == nil || err != nil {
		t.Fatalf("Begin returned %v, %v", h, err)
	}
	return h
}

// A fixture is a Registry with a clock and a seed that the test sets. It records what the Registry sends.
type fixture struct {
	*Registry
	now    int64
	seed   owner.Seed
	sent   []sent
	ends   []End
	onSend func(owner.Call)
}

type sent struct {
	owner.Call
	fallback bool
}

func newFixture() *fixture {
	f := &fixture{now: start, onSend: func(owner.Call) {}}
	f.Registry = NewRegistry(Config{
		Requester: requesterID, Partitions: partitions,
		Locate: func(counter []byte) (owner.ID, int) { return locate(f.seed, counter) },
		Now:    func() int64 { return f.now },
		Ended:  func(e End) { f.ends = append(f.ends, e) },
		Send: func(c owner.Call, fallback bool) {
			f.sent = append(f.sent, sent{c, fallback})
			f.onSend(c)
		},
	})
	return f
}

// admit begins a request that all owners grant. It numbers the calls in place.
func (f *fixture) admit(t *testing.T, calls ...owner.Call) *Hold {
	t.Helper()
	h := mustBegin(t, f.Registry, calls)
	req := request{calls: calls, answers: make([]answer, len(calls))}
	if !f.Conclude(h, calls, req.verdicts()) {
		t.Fatal("the request was refused")
	}
	return h
}

// listed returns the holds in the lists of all partitions.
func (f *fixture) listed() (all []owner.Hold) {
	for partition := range partitions {
		all = append(all, f.In(partition, f.now)...)
	}
	return all
}

func TestBeginNumbersOnlyTakesThatHold(t *testing.T) {
	f := newFixture()
	calls := []owner.Call{take("charged", budget, 1), take("peeked", budget, 1), take("held", budget, 1)}
	calls[0].Hold.Kind = algorithm.NoHold
	calls[1].Mode = algorithm.Peek
	if h, err := f.Begin(calls[:2]); h != nil || err != nil {
		t.Errorf("without a call that holds, Begin returned %v, %v", h, err)
	}
	f.admit(t, calls...).Settle(2)
	if calls[0].Hold.Serial != 0 || calls[1].Hold.Serial != 0 || calls[2].Hold.Requester != requesterID {
		t.Errorf("the calls are %+v", calls)
	}
	if len(f.sent) != 1 || f.sent[0].Hold != calls[2].Hold || f.sent[0].Mode != algorithm.Settle {
		t.Errorf("the Settles are %+v", f.sent)
	}
}

func TestSerialsGrowAndBelongToOnePartition(t *testing.T) {
	f := newFixture()
	var last [partitions]uint64
	for i := range 4 * block * partitions {
		calls := []owner.Call{take(fmt.Sprint(i), slots, 1)}
		mustBegin(t, f.Registry, calls)
		_, partition := locate(f.seed, calls[0].Counter)
		serial := calls[0].Hold.Serial
		if serial <= last[partition] || f.partitionOf(serial) != partition {
			t.Fatalf("serial %d follows %d in partition %d", serial, last[partition], partition)
		}
		last[partition] = serial
	}
}

func TestAFullPartitionRefusesTheWholeRequest(t *testing.T) {
	f := newFixture()
	full := take("full", slots, 1)
	_, partition := locate(f.seed, full.Counter)
	other := full
	for i := 0; ; i++ {
		other.Counter = fmt.Append(nil, i)
		if _, p := locate(f.seed, other.Counter); p != partition {
			break
		}
	}
	mustBegin(t, f.Registry, slices.Repeat([]owner.Call{full}, MaxParts))
	h, err := f.Begin([]owner.Call{other, full})
	if h != nil || !errors.Is(err, ErrTooMany) || f.Len() != MaxParts {
		t.Errorf("Begin returned %v, %v and left %d holds", h, err, f.Len())
	}
	mustBegin(t, f.Registry, []owner.Call{other})
}

func TestARefusedRequestHoldsNothing(t *testing.T) {
	f := newFixture()
	calls := []owner.Call{take("a", budget, 3), take("b", budget, 3), take("c", budget, 3)}
	verdicts := []limit.Verdict{
		{Rule: budget.Public(), Allowed: true, Limit: 10, Remaining: 5, InUse: 4, Held: 3},
		{Rule: budget.Public(), Allowed: true, Limit: 10, Remaining: 7, InUse: 3, Held: 3, Source: limit.SourceFallback},
		{Rule: budget.Public()},
	}
	if f.Conclude(mustBegin(t, f.Registry, calls), calls, verdicts) {
		t.Fatal("the request was admitted")
	}
	if v := verdicts[0]; v.Remaining != 8 || v.InUse != 1 || v.Held != 0 {
		t.Errorf("the verdict still shows the hold: %+v", v)
	}
	if len(f.sent) != 2 || f.sent[0].fallback || !f.sent[1].fallback {
		t.Errorf("the Settles are %+v; want one for the owner, and one for the local table", f.sent)
	}
}

func TestWhatAHoldCosts(t *testing.T) {
	for _, c := range []struct {
		name          string
		kind          algorithm.HoldKind
		asked, settle int64
		verdict       limit.Verdict
		want          End
	}{
		{"its true cost", algorithm.Exact, 3, 8, limit.Verdict{Held: 3}, End{Held: 3, Cost: 8}},
		{"nothing", algorithm.Exact, 3, 0, limit.Verdict{Held: 3}, End{Held: 3}},
		{"as held", algorithm.Exact, 3, limit.AsHeld, limit.Verdict{Held: 3}, End{Held: 3, Cost: 3}},
		{"expired", algorithm.Exact, 3, Expired, limit.Verdict{Held: 3}, End{Held: 3, Cost: 3, Expired: true}},
		{"an estimate that did not fit", algorithm.Guess, 50, limit.AsHeld, limit.Verdict{Held: 20}, End{Held: 20, Cost: 50}},
		{"an estimate over the limit", algorithm.Guess, 5000, limit.AsHeld, limit.Verdict{Held: 20}, End{Held: 20, Cost: 1000}},
		{"on_failure: allow", algorithm.Exact, 3, 8, limit.Verdict{Limit: 1000, Source: limit.SourceFallback}, End{Held: 3, Cost: 8}},
	} {
		f := newFixture()
		calls := []owner.Call{take("a", budget, c.asked)}
		calls[0].Hold.Kind = c.kind
		c.verdict.Allowed = true
		h := mustBegin(t, f.Registry, calls)
		f.Conclude(h, calls, []limit.Verdict{c.verdict})
		h.Settle(c.settle)
		c.want.Rule = budget
		_, c.want.Partition = locate(f.seed, calls[0].Counter)
		if !slices.Equal(f.ends, []End{c.want}) || f.sent[0].Cost != c.want.Cost || f.sent[0].fallback {
			t.Errorf("%s: ended as %+v with the Settles %+v, want %+v", c.name, f.ends, f.sent, c.want)
		}
	}
}

func TestACostOutlastsTheSplitWait(t *testing.T) {
	f := newFixture()
	f.cfg.SplitWait = time.Minute
	f.admit(t, take("a", budget, 1)).Settle(5)
	again, lost := f.Due(start + int64(90*time.Second))
	if len(again) != 1 || lost != 0 {
		t.Errorf("after the wait, %d settles are repeated and %d are lost", len(again), lost)
	}
	_, lost = f.Due(start + int64(121*time.Second))
	if lost != 1 {
		t.Errorf("a minute after the wait, %d settles are lost", lost)
	}
}

func TestAnUnansweredSettleIsRepeated(t *testing.T) {
	for _, c := range []struct {
		name          string
		rule          *algorithm.Rule
		cost          int64
		repeats, lost int
	}{
		{"a cost, each second for a minute", budget, 5, 60, 1},
		{"no cost, once", budget, 0, 1, 0},
		{"a slot, once", slots, 5, 1, 0},
	} {
		f := newFixture()
		f.admit(t, take("a", c.rule, 1)).Settle(c.cost)
		repeats, lost := 0, 0
		for passed := time.Duration(0); passed < 2*owner.RepeatSettle; passed += TendEvery {
			again, n := f.Due(start + int64(passed))
			if len(again) > 0 && passed%time.Second != firstRepeat {
				t.Errorf("%s: repeated after %v", c.name, passed)
			}
			repeats += len(again)
			lost += n
		}
		if repeats != c.repeats || lost != c.lost || f.Len() != 0 {
			t.Errorf("%s: %d repeats, %d lost, %d left", c.name, repeats, lost, f.Len())
		}
	}
}

func TestSettleAllSettlesRunningRequests(t *testing.T) {
	f := newFixture()
	running := []owner.Call{take("a", budget, 3), take("b", budget, 4)}
	f.admit(t, running...)
	mustBegin(t, f.Registry, []owner.Call{take("asking", budget, 5)})
	f.Acknowledge(running[0].Hold.Serial) // there was no Settle yet, so this does nothing
	f.SettleAll()
	if len(f.sent) != 2 || f.sent[0].Cost != 3 || f.sent[1].Cost != 4 {
		t.Errorf("the Settles are %+v", f.sent)
	}
}

func TestRelocatedHoldsAreListedAndSettledUnderTheNewSeed(t *testing.T) {
	f := newFixture()
	h := f.admit(t, take("a", budget, 3))
	local := request{calls: []owner.Call{take("local", budget, 1)}, answers: []answer{grantedOnFailure}}
	local.hold = mustBegin(t, f.Registry, local.calls)
	f.Conclude(local.hold, local.calls, local.verdicts())
	for range 2 {
		f.seed++
		if listed := f.listed(); len(listed) > 0 {
			t.Errorf("holds of the old seed are listed: %+v", listed)
		}
		f.Relocate()
	}
	listed := f.listed()
	if len(listed) != 1 || listed[0].ID != f.seed.ID([]byte("a")) || listed[0].Units != 3 || f.Len() != 2 {
		t.Fatalf("Len is %d, and the lists have %+v", f.Len(), listed)
	}
	h.Settle(5)
	local.hold.Settle(5)
	if len(f.sent) != 2 || f.sent[0].Hold.Serial != listed[0].Serial || f.sent[1].Hold != local.calls[0].Hold {
		t.Errorf("the Settles are %+v; want a new serial for a, and the old serial for the local table", f.sent)
	}
}

func TestAHoldThatIsAdmittedAcrossAChangeOfTheSeedIsMoved(t *testing.T) {
	f := newFixture()
	req := request{calls: []owner.Call{take("a", budget, 3)}, answers: []answer{granted}}
	req.hold = mustBegin(t, f.Registry, req.calls)
	f.seed++
	f.Relocate()
	f.Conclude(req.hold, req.calls, req.verdicts())
	f.Report(1)
	if listed := f.listed(); len(listed) != 1 || listed[0].ID != f.seed.ID([]byte("a")) {
		t.Errorf("the lists have %+v", listed)
	}
}

// The node leaves while Conclude is between the first and the last verdict of a request.
func TestSettleAllDuringConclude(t *testing.T) {
	f := newFixture()
	f.onSend = func(c owner.Call) {
		f.Acknowledge(c.Hold.Serial)
		f.SettleAll()
	}
	req := request{
		calls:   []owner.Call{take("a", budget, 1), take("b", shadow, 1), take("c", shadow, 1)},
		answers: []answer{granted, deniedOnFailure, refused},
	}
	h := mustBegin(t, f.Registry, req.calls)
	f.Conclude(h, req.calls, req.verdicts())
	if f.Len() != 1 {
		t.Errorf("Len is %d after Conclude, want 1", f.Len())
	}
	h.Settle(5)
	if f.Len() != 0 || len(f.sent) != 2 || f.sent[0].Cost != 0 || f.sent[1].Cost != 5 {
		t.Errorf("Len is %d, and the Settles are %+v; want b at 0 and a at 5", f.Len(), f.sent)
	}
}

func TestSettleBeforeConclude(t *testing.T) {
	for a := range answers {
		for _, acknowledged := range []bool{false, true} {
			f := newFixture()
			req := request{calls: []owner.Call{take("a", budget, 1)}, answers: []answer{a}}
			h := mustBegin(t, f.Registry, req.calls)
			h.Settle(5)
			want := 1
			if acknowledged {
				f.Acknowledge(req.calls[0].Hold.Serial)
				want = 0
			}
			f.Conclude(h, req.calls, req.verdicts())
			if f.Len() != want || len(f.sent) != 1 {
				t.Errorf("answer %d: Len is %d after %d Settles, want %d after 1", a, f.Len(), len(f.sent), want)
			}
		}
	}
}

func BenchmarkRegistry(b *testing.B) {
	var r *Registry
	r = NewRegistry(Config{
		Requester: requesterID, Partitions: partitions, Now: func() int64 { return start },
		Locate: func(counter []byte) (owner.ID, int) { return locate(0, counter) },
		Send:   func(c owner.Call, _ bool) { r.Acknowledge(c.Hold.Serial) },
	})
	calls := []owner.Call{take("counter", budget, 1)}
	verdicts := []limit.Verdict{granted.verdict(&calls[0])}
	b.ReportAllocs()
	for b.Loop() {
		h, _ := r.Begin(calls)
		r.Conclude(h, calls, verdicts)
		h.Settle(1)
	}
}
