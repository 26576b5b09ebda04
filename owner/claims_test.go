package owner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/limit"
)

// wakeUps is a Waker that remembers whom it has woken.
type wakeUps map[uint64]bool

func (w wakeUps) Wake(waiter uint64) { w[waiter] = true }

func heardAt(now int64) Silence {
	return func(uint64) (int64, time.Duration) { return now, time.Hour }
}

// modelClaim is a claim in the model.
type modelClaim struct {
	Claim
	cost, madeAt int64
	isAsleep     bool
}

// claimsModel compares a table with the rules for claims. A second table, which never sees a claim, says how much room
// the counter has.
type claimsModel struct {
	rule          *algorithm.Rule
	tested, plain *Table
	now           int64
	claims        map[uint64]*modelClaim
	woken         wakeUps
	running       []algorithm.HoldRef
	serial        uint64
	acquiredAt    int64
	closedUntil   int64
}

func (m *claimsModel) call(mode algorithm.Mode, cost int64) *Call {
	c := on(m.tested, "model", m.rule)
	c.Mode = mode
	c.Cost = cost
	return c
}

func (m *claimsModel) ask(t *rapid.T, tab *Table, c *Call) limit.Verdict {
	v, err := answer(tab, m.now, c)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func (m *claimsModel) expire() {
	maps.DeleteFunc(m.claims, func(_ uint64, k *modelClaim) bool { return m.now >= k.madeAt+int64(k.Lasts) })
	if len(m.claims) == 0 {
		m.closedUntil = 0
	}
}

// ahead returns the units that count ahead of a claim, or of an ordinary check if the claim is nil.
func (m *claimsModel) ahead(own *Claim) (units int64) {
	for _, k := range m.claims {
		isEarlier := own == nil || cmp.Or(cmp.Compare(k.Rank, own.Rank), cmp.Compare(k.Waiter, own.Waiter)) < 0
		if isEarlier && m.now >= k.madeAt+int64(k.ReadyIn-m.rule.Lead(k.cost)) {
			units += k.cost
		}
	}
	return units
}

func (m *claimsModel) fits(t *rapid.T, own *Claim, cost int64) bool {
	ahead := m.ahead(own)
	v := m.ask(t, m.plain, m.call(algorithm.Peek, cost+ahead))
	if m.rule.Algorithm == limit.LeakyBucket && (own != nil || ahead > 0) {
		turn := v.ResetAfter + time.Duration(ahead)*m.rule.Window/time.Duration(m.rule.Limit)
		v.Allowed = v.Allowed && turn <= algorithm.NearTurn
	}
	return v.Allowed && m.now >= m.closedUntil
}

// expectWakeUps checks that exactly the denied waiters that now fit have been woken.
func (m *claimsModel) expectWakeUps(t *rapid.T) {
	m.expire()
	for waiter, k := range m.claims {
		want := k.isAsleep && m.fits(t, &k.Claim, k.cost)
		if m.woken[waiter] != want {
			t.Fatalf("waiter %d is woken: %v, want %v", waiter, m.woken[waiter], want)
		}
		k.isAsleep = k.isAsleep && !want
	}
	clear(m.woken)
}

// drawCall returns a Take or a Peek.
func (m *claimsModel) drawCall(t *rapid.T) *Call {
	mode := rapid.SampledFrom([]algorithm.Mode{algorithm.Take, algorithm.Peek}).Draw(t, "mode")
	c := m.call(mode, m.rule.CostOf(rapid.Int64Range(1, 4).Draw(t, "cost")))
	if mode == algorithm.Take && (m.rule.Holds() || rapid.Bool().Draw(t, "holds")) {
		m.serial++
		c.Hold = algorithm.HoldRef{Requester: 1, Serial: m.serial, Kind: algorithm.Exact}
	}
	return c
}

// decide checks the verdict of a call. What the tested table takes, the plain table must allow too.
func (m *claimsModel) decide(t *rapid.T, c *Call) limit.Verdict {
	want := m.fits(t, c.Claim, c.Cost)
	v := m.ask(t, m.tested, c)
	if v.Allowed != want {
		t.Fatalf("the verdict is %+v, want allowed: %v", v, want)
	}
	if !v.Allowed || c.Mode != algorithm.Take {
		return v
	}
	unclaimed := *c
	unclaimed.Claim = nil
	if !m.ask(t, m.plain, &unclaimed).Allowed {
		t.Fatalf("the limit is exceeded")
	}
	if c.Hold.Kind != algorithm.NoHold {
		m.running = append(m.running, c.Hold)
	}
	return v
}

func (m *claimsModel) wait(t *rapid.T) {
	c := m.drawCall(t)
	c.Claim = &Claim{
		Waiter:  rapid.Uint64Range(1, 5).Draw(t, "waiter"),
		Rank:    rapid.Int64Range(-1, 2).Draw(t, "rank"),
		Age:     rapid.SampledFrom([]time.Duration{0, time.Second}).Draw(t, "age"),
		ReadyIn: rapid.SampledFrom([]time.Duration{0, 0, 1500 * time.Millisecond, time.Hour}).Draw(t, "ready in"),
		Lasts:   rapid.SampledFrom([]time.Duration{ClaimLife, ClaimLife, time.Second, 0}).Draw(t, "lasts"),
		Waker:   m.woken,
	}
	k := &modelClaim{Claim: *c.Claim, cost: c.Cost, madeAt: m.now}
	m.claims[k.Waiter] = k
	if m.now-int64(k.Age) < m.acquiredAt {
		m.closedUntil = m.acquiredAt + int64(handoffGrace)
	}
	v := m.decide(t, c)
	if v.Allowed && c.Mode == algorithm.Take {
		delete(m.claims, k.Waiter)
	}
	m.expectWakeUps(t)
	k.isAsleep = !v.Allowed
	if c.Mode == algorithm.Peek && k.Lasts > 0 && CutStanding(&v).Claims != int64(len(m.claims)) {
		t.Fatalf("the standing does not say %d claims", len(m.claims))
	}
	if !v.Allowed && (v.Held != 0 || c.Mode == algorithm.Take && v.Delay != 0) && k.Lasts > 0 {
		t.Fatalf("the denial %+v has a part of a standing", v)
	}
}

func (m *claimsModel) check(t *rapid.T) {
	c := m.drawCall(t)
	alone := m.ask(t, m.plain, m.call(algorithm.Peek, c.Cost))
	v := m.decide(t, c)
	if v.RetryAfter != alone.RetryAfter || alone.Allowed && !v.Allowed && v.Reason != limit.InUse {
		t.Fatalf("a node could remember the denial %+v after the claims have ended", v)
	}
}

// free sends both tables a call that gives quota back.
func (m *claimsModel) free(t *rapid.T, c *Call) {
	m.ask(t, m.tested, c)
	m.ask(t, m.plain, c)
	m.expectWakeUps(t)
}

func (m *claimsModel) settle(t *rapid.T) {
	if len(m.running) == 0 {
		return
	}
	c := m.call(algorithm.Settle, rapid.Int64Range(0, 3).Draw(t, "cost"))
	c.Hold = m.running[0]
	m.running = m.running[1:]
	m.free(t, c)
}

func (m *claimsModel) refund(t *rapid.T) {
	m.free(t, m.call(algorithm.Refund, rapid.SampledFrom([]int64{1, 3, limit.MaxCost}).Draw(t, "cost")))
}

func (m *claimsModel) pass(t *rapid.T) {
	m.now += int64(time.Millisecond) * rapid.SampledFrom([]int64{10, 100, 300, 1000, 2000}).Draw(t, "ms")
	m.tested.TendHolds(m.now, heardAt(m.now))
	m.plain.TendHolds(m.now, heardAt(m.now))
	m.expectWakeUps(t)
}

func (m *claimsModel) handOff(t *rapid.T) {
	for _, phase := range []Phase{Released, Acquiring, Holding} {
		m.tested.SetPhase(0, phase)
		m.plain.SetPhase(0, phase)
	}
	if len(m.woken) != len(m.claims) {
		t.Fatalf("%d of %d waiters are woken", len(m.woken), len(m.claims))
	}
	clear(m.woken)
	clear(m.claims)
	m.expire()
	m.acquiredAt = m.now
}

func TestLawClaimsAreServedInOrder(t *testing.T) {
	var rules []*algorithm.Rule
	for _, spec := range []limit.Spec{
		per(5, 2*time.Second, limit.TokenBucket),
		per(5, 2*time.Second, limit.FixedWindow),
		per(5, 2*time.Second, limit.SlidingWindow),
		per(5, 2*time.Second, limit.SlidingWindowLog),
		per(5, 2*time.Second, limit.SlidingWindowCounter),
		{Algorithm: limit.LeakyBucket, Limit: 25, Window: time.Second, Burst: 6},
		{Algorithm: limit.FixedWindow, Limit: 5, Calendar: limit.CalendarDay},
		{Algorithm: limit.Concurrency, Limit: 2},
	} {
		rules = append(rules, mustRule(t, spec))
	}
	rapid.Check(t, func(t *rapid.T) {
		m := &claimsModel{now: start, claims: map[uint64]*modelClaim{}, woken: wakeUps{}}
		m.rule = rules[rapid.IntRange(0, len(rules)-1).Draw(t, "rule")]
		cfg := Config{Partitions: 1, Now: func() int64 { return m.now }}
		m.tested = holding(cfg)
		m.plain = holding(cfg)
		t.Repeat(map[string]func(*rapid.T){
			"a waiter": m.wait, "another waiter": m.wait, "a third waiter": m.wait,
			"check": m.check, "settle": m.settle, "refund": m.refund, "pass": m.pass, "hand off": m.handOff,
		})
		m.now += int64(ClaimLife)
		m.tested.TendHolds(m.now, heardAt(m.now))
		m.plain.TendHolds(m.now, heardAt(m.now))
		if left := m.tested.memory.held.Load() - m.plain.memory.held.Load(); left != 0 || m.tested.partitions[0].claims.m != nil {
			t.Fatalf("claims are left, with %d bytes", left)
		}
	})
}

// claimAt leaves a claim whose rank is the waiter's id.
func claimAt(t *testing.T, tab *Table, now int64, c Call, waiter uint64, woken Waker) (limit.Verdict, Standing) {
	t.Helper()
	c.Mode = algorithm.Peek
	c.Claim = &Claim{Waiter: waiter, Rank: int64(waiter), Lasts: time.Hour, Waker: woken}
	v, err := answer(tab, now, &c)
	if err != nil {
		t.Fatal(err)
	}
	standing := CutStanding(&v)
	return v, standing
}

func TestTheWaitOfAClaimIncludesThoseAhead(t *testing.T) {
	const s = time.Second
	for _, test := range []struct {
		spec    limit.Spec
		certain time.Duration
		waits   []time.Duration
	}{
		{per(2, 2*s, limit.TokenBucket), s, []time.Duration{s, 2 * s, 3 * s}},
		{per(2, 2*s, limit.SlidingWindow), 2 * s, []time.Duration{2 * s, 2 * s, 2 * s}},
		{limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: s, Burst: 9}, 2*s - algorithm.NearTurn,
			[]time.Duration{2*s - algorithm.NearTurn, 3*s - algorithm.NearTurn, 4*s - algorithm.NearTurn}},
		{limit.Spec{Algorithm: limit.Concurrency, Limit: 2}, 0, []time.Duration{0, 0, 0}},
	} {
		tab := holding(Config{})
		c := on(tab, "model", mustRule(t, test.spec))
		for serial := range uint64(2) {
			take := *c
			if c.Rule.Holds() {
				take.Hold = algorithm.HoldRef{Requester: 1, Serial: serial, Kind: algorithm.Exact}
			}
			answer(tab, start, &take)
		}
		for waiter, want := range test.waits {
			v, standing := claimAt(t, tab, start, *c, uint64(waiter), nil)
			if v.Allowed || v.RetryAfter != test.certain || standing.Wait != want {
				t.Errorf("%v: waiter %d gets %+v and %+v, want a wait of %v", test.spec.Algorithm, waiter, v, standing, want)
			}
		}
	}
}

func TestAGroupIsRefusedWholeBehindAClaim(t *testing.T) {
	tab := holding(Config{})
	rule := mustRule(t, per(1, time.Hour, limit.TokenBucket))
	group := []Call{*on(tab, "free", rule), *on(tab, "claimed", rule)}
	group[1].Joined = true
	claimAt(t, tab, start, group[1], 1, nil)
	results := make([]Result, 2)
	for _, waiter := range []uint64{2, 1} {
		group[0].Claim = &Claim{Waiter: waiter, Rank: int64(waiter), Lasts: ClaimLife}
		group[1].Claim = group[0].Claim
		tab.DecideFrame(start, group, results)
		for _, r := range results {
			if r.Taken != (waiter == 1) || r.Verdict.Held != 0 {
				t.Errorf("waiter %d: %+v", waiter, r)
			}
		}
	}
}

func TestAFullCounterKeepsTheEarliestClaims(t *testing.T) {
	tab := holding(Config{})
	c := *on(tab, "model", mustRule(t, per(1, time.Hour, limit.TokenBucket)))
	woken := wakeUps{}
	for waiter := range uint64(MaxClaims) {
		claimAt(t, tab, start, c, waiter+1, woken)
	}
	v, standing := claimAt(t, tab, start, c, MaxClaims+1, woken)
	if v.Allowed || standing.Claims != 0 {
		t.Errorf("a late waiter gets %+v and %+v", v, standing)
	}
	v, standing = claimAt(t, tab, start, c, 0, woken)
	if !v.Allowed || standing.Claims != MaxClaims || !slices.Equal(slices.Collect(maps.Keys(woken)), []uint64{MaxClaims}) {
		t.Errorf("an early waiter gets %+v and %+v, and wakes %v", v, standing, woken)
	}
	if v, _ := answer(tab, start+int64(ClaimLife), &c); !v.Allowed || tab.HasHolds() {
		t.Errorf("after the claims have expired, a check gets %+v", v)
	}
}

func TestAFloodOfClaimsLeavesRoomForHolds(t *testing.T) {
	const memory = 1 << 20
	tab := holding(Config{Memory: memory})
	rule := mustRule(t, limit.Spec{Algorithm: limit.Concurrency, Limit: 1})
	for waiter := range uint64(3000) {
		claimAt(t, tab, start, *on(tab, fmt.Sprint(waiter%1000), rule), waiter, nil)
	}
	if used := tab.Stats().Bytes; used < memory/5 || used > memory/4 {
		t.Errorf("claims take %d of %d bytes", used, memory)
	}
	c := on(tab, "another", rule)
	if v, standing := claimAt(t, tab, start, *c, 1, nil); !v.Allowed || standing.Claims != 0 {
		t.Errorf("a waiter without room gets %+v and %+v", v, standing)
	}
	c.Hold = algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Exact}
	if v, err := answer(tab, start, c); !v.Allowed {
		t.Errorf("a hold gets %+v, %v", v, err)
	}
	tab.Detach()
	if held := tab.memory.held.Load(); held != 0 {
		t.Errorf("%d bytes are left", held)
	}
}

func TestARunningRequestPassesClaims(t *testing.T) {
	tab := holding(Config{})
	c := on(tab, "model", mustRule(t, limit.Spec{Algorithm: limit.Concurrency, Limit: 1}))
	repeated := *c
	repeated.Hold = algorithm.HoldRef{Requester: 1, Serial: 1, Kind: algorithm.Exact}
	answer(tab, start, &repeated)
	claimAt(t, tab, start, *c, 1, nil)
	resumed := *c
	resumed.Hold = algorithm.HoldRef{Requester: 1, Serial: 2, Kind: algorithm.Resumed}
	for _, running := range []*Call{&repeated, &resumed} {
		if v, _ := answer(tab, start, running); !v.Allowed {
			t.Errorf("%+v gets %+v", running.Hold, v)
		}
	}
}

func TestAClaimedCounterLendsNothing(t *testing.T) {
	tab := holding(Config{})
	c := on(tab, "model", mustRule(t, per(100_000, time.Minute, limit.TokenBucket)))
	answer(tab, start, c)
	claimAt(t, tab, start, *c, 1, nil)
	for lease, now := range []int64{start, start + int64(ClaimLife)} {
		tab.TendHolds(now, heardAt(now))
		reply, err := tab.Lend(now, c, &borrow.Request{Lease: uint64(lease + 1), Number: 1, Want: 100})
		if err != nil || (reply.Right == 0) != (now == start) {
			t.Errorf("lease %d gets %+v, %v", lease, reply, err)
		}
	}
}

func TestACheckBesideClaimsAllocatesNothing(t *testing.T) {
	tab := holding(Config{})
	rule := mustRule(t, per(1_000_000, time.Hour, limit.TokenBucket))
	allowed, denied := on(tab, "allowed", rule), on(tab, "denied", rule)
	whole := *denied
	whole.Cost = rule.Limit
	claimAt(t, tab, start, whole, 1, nil)
	claimAt(t, tab, start, *allowed, 1, nil)
	for _, c := range []*Call{allowed, denied, on(tab, "unclaimed", rule)} {
		var v limit.Verdict
		allocs := testing.AllocsPerRun(100, func() { tab.Decide(start, c, &v) })
		if allocs != 0 || v.Allowed == (c == denied) {
			t.Errorf("%s: %v allocations for %+v", c.Counter, allocs, v)
		}
	}
}

func BenchmarkCheckBesideClaims(b *testing.B) {
	for _, claims := range []uint64{0, 1, MaxClaims} {
		b.Run(fmt.Sprint(claims), func(b *testing.B) {
			tab := holding(Config{})
			c := on(tab, "model", mustRule(b, per(1e12, time.Hour, limit.TokenBucket)))
			var v limit.Verdict
			for waiter := range claims {
				look := c.asPeek()
				look.Claim = &Claim{Waiter: waiter, Lasts: ClaimLife}
				tab.Decide(start, &look, &v)
			}
			for b.Loop() {
				tab.Decide(start, c, &v)
			}
		})
	}
}
