package descriptor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// limited returns an entry for all values of a key. The window is a minute, unless the limit is of concurrency.
func limited(key string, algorithm limit.Algorithm, requests int64) *Entry {
	spec := limit.Spec{Algorithm: algorithm, Limit: requests}
	rate := Rate{Requests: uint32(requests)}
	if algorithm != limit.Concurrency {
		spec.Window = time.Minute
		rate.Unit = Minute
	}
	return &Entry{Pair: Pair{Key: key}, Limit: &Limit{Rate: rate, Rule: mustRule(spec)}}
}

func fixed(key string, requests int64) *Entry { return limited(key, limit.FixedWindow, requests) }

func quota(key string, requests int64) *Entry {
	e := fixed(key, requests)
	e.QuotaMode = true
	return e
}

func mustRule(spec limit.Spec) *algorithm.Rule {
	rule, err := algorithm.NewRule(spec)
	if err != nil {
		panic(err)
	}
	return rule
}

func hits(key string, n uint64) Descriptor { return Descriptor{Pairs: []Pair{{key, "x"}}, Hits: n} }

func ownHits(key string, n uint64) Descriptor {
	d := hits(key, n)
	d.OwnHits = true
	return d
}

func request(descriptors ...Descriptor) *Request {
	return &Request{Domain: "web", Descriptors: descriptors}
}

// service is a domain whose counters are in one table. Its clock stands ten seconds into a February.
type service struct {
	*Domain
	table  *owner.Table
	serial uint64
	steps  int // calls of Apply
}

func newService(entries ...*Entry) *service {
	s := &service{Domain: NewDomain("web", entries), table: owner.NewTable(owner.Config{Partitions: 1})}
	s.table.SetPhase(0, owner.Holding)
	return s
}

func (*service) Now() int64 { return time.Date(2027, 2, 1, 0, 0, 10, 0, time.UTC).UnixNano() }

func (s *service) Apply(_ context.Context, charges []algorithm.Charge, verdicts []limit.Verdict) error {
	s.steps++
	calls := make([]owner.Call, len(charges))
	for i, c := range charges {
		s.serial++
		c.Hold.Serial = s.serial
		calls[i] = owner.Call{Charge: c, ID: owner.Seed(0).ID(c.Counter), Joined: i > 0 && c.Mode == algorithm.Take, Shadow: c.Rule.Shadow}
	}
	results := make([]owner.Result, len(calls))
	s.table.DecideFrame(s.Now(), calls, results)
	var err error
	for i, r := range results {
		verdicts[i] = r.Verdict
		err = errors.Join(err, r.Err)
	}
	return err
}

type fataler interface{ Fatal(...any) }

func (s *service) decide(t fataler, req *Request) Response {
	resp, err := s.Decide(context.Background(), s, req)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

// used returns how much of a descriptor's counter is charged or held, including an overdraft.
func (s *service) used(t fataler, d Descriptor) int64 {
	status := s.decide(t, request(Descriptor{Pairs: d.Pairs})).Statuses[0]
	rule := status.Limit.unbounded
	if rule == nil {
		rule = status.Limit.Rule
	}
	verdicts := make([]limit.Verdict, 1)
	err := s.Apply(context.Background(), []algorithm.Charge{{Counter: status.Counter(), Rule: rule, Cost: 1, Mode: algorithm.Peek}}, verdicts)
	if err != nil {
		t.Fatal(err)
	}
	return verdicts[0].Limit - verdicts[0].Remaining
}

// model is what docs/reference/envoy.md says of fixed windows, with a number for each counter.
type model map[Pair]int64

var modelLimits = map[string]int64{"small": 4, "large": 12, "shadow": 3, "quota1": 3, "quota2": 6}

func (m model) decide(req *Request) (refused bool) {
	fits := make([]bool, len(req.Descriptors))
	var quotas []bool
	for i, d := range req.Descriptors {
		p := d.Pairs[0]
		fits[i] = m[p]+int64(d.Hits) <= modelLimits[p.Key]
		switch p.Key {
		case "small", "large":
			refused = refused || !fits[i]
		case "quota1", "quota2":
			quotas = append(quotas, fits[i])
		}
	}
	refused = refused || len(quotas) > 0 && !slices.Contains(quotas, true)
	for i, d := range req.Descriptors {
		passes := fits[i] && (!refused || req.Shadow)
		overdraws := req.Overdraft == OverdraftAlways || req.Overdraft == OverdraftAuto && d.OwnHits && !fits[i]
		if modelLimits[d.Pairs[0].Key] > 0 && (passes || overdraws) {
			m[d.Pairs[0]] += int64(d.Hits)
		}
	}
	return refused
}

func TestLawRequestsChargeWhatTheModelCharges(t *testing.T) {
	keys := append(slices.Sorted(maps.Keys(modelLimits)), "unlimited", "unknown")
	descriptor := rapid.Custom(func(t *rapid.T) Descriptor {
		pair := Pair{rapid.SampledFrom(keys).Draw(t, "key"), rapid.SampledFrom([]string{"x", "y"}).Draw(t, "value")}
		return Descriptor{Pairs: []Pair{pair}, Hits: rapid.Uint64Range(0, 5).Draw(t, "hits"), OwnHits: rapid.Bool().Draw(t, "own")}
	})
	descriptors := rapid.SliceOfNDistinct(descriptor, 1, 5, func(d Descriptor) Pair { return d.Pairs[0] })
	rapid.Check(t, func(t *rapid.T) {
		shadow := fixed("shadow", 3)
		shadow.ShadowMode = true
		unlimited := &Entry{Pair: Pair{Key: "unlimited"}, Limit: &Limit{Unlimited: true}}
		s := newService(fixed("small", 4), fixed("large", 12), shadow, quota("quota1", 3), quota("quota2", 6), unlimited)
		m := model{}
		for range 15 {
			req := request(descriptors.Draw(t, "descriptors")...)
			req.Shadow = rapid.IntRange(0, 4).Draw(t, "shadow") == 4
			req.Overdraft = rapid.SampledFrom([]Overdraft{OverdraftNever, OverdraftAuto, OverdraftAlways}).Draw(t, "overdraft")
			if got, want := s.decide(t, req).Refused, m.decide(req); got != want {
				t.Fatalf("refused is %v, want %v", got, want)
			}
			for _, d := range req.Descriptors {
				if p := d.Pairs[0]; modelLimits[p.Key] > 0 && s.used(t, d) != m[p] {
					t.Fatalf("%v has %d hits, want %d", p, s.used(t, d), m[p])
				}
			}
		}
	})
}

func TestAnOrdinaryRequestTakesOneStep(t *testing.T) {
	s := newService(fixed("a", 5), fixed("b", 9))
	resp := s.decide(t, request(hits("a", 2), hits("unknown", 1), hits("b", 2)))
	a := resp.Statuses[0]
	if s.steps != 1 || resp.Refused || resp.Statuses[1].Counts() {
		t.Errorf("%d steps for %+v", s.steps, resp)
	}
	if !a.Charged || a.Remaining != 5 || a.Verdict.Limit != 5 || a.ResetAfter != 50*time.Second || a.Rule.Name != "a" {
		t.Errorf("the first status is %+v", a)
	}
}

func TestDescriptorsOfOneCounterAddUp(t *testing.T) {
	s := newService(fixed("a", 5))
	resp := s.decide(t, request(hits("a", 3), hits("a", 3)))
	if second := resp.Statuses[1]; !resp.Refused || second.Remaining != 2 || s.used(t, hits("a", 0)) != 0 {
		t.Errorf("got %+v; want a refusal that charges nothing", resp)
	}
}

// An override with the entry's window has the entry's counter. One step cannot charge a counter under two rules.
func TestAnOverrideSharesTheCounterOfItsEntry(t *testing.T) {
	s := newService(fixed("a", 5))
	overridden := hits("a", 2)
	overridden.Override = &Rate{Requests: 7, Unit: Minute}
	req := request(hits("a", 2), overridden)
	if resp := s.decide(t, req); resp.Refused || resp.Statuses[1].Verdict.Limit != 7 || resp.Statuses[1].Rule.Name != "override" {
		t.Errorf("got %+v", resp)
	}
	req.Descriptors[0].Hits = 1
	req.Descriptors[1].Hits = 3
	if !s.decide(t, req).Refused || s.used(t, hits("a", 0)) != 4 {
		t.Errorf("%d hits are charged, want the 4 of the first request", s.used(t, hits("a", 0)))
	}
}

func TestNegativeHitsAreGivenBackFirst(t *testing.T) {
	s := newService(fixed("a", 5))
	s.decide(t, request(hits("a", 5)))
	back := hits("a", 3)
	back.Negative = true
	if s.decide(t, request(hits("a", 2), back)).Refused || s.used(t, back) != 4 {
		t.Errorf("%d hits are charged, want 4", s.used(t, back))
	}
}

func TestAnOverdraftOnlyEmptiesABucket(t *testing.T) {
	never := limited("never", limit.TokenBucket, 10)
	never.Limit.Overdraft = OverdraftNever
	s := newService(limited("auto", limit.TokenBucket, 10), never)
	s.decide(t, request(hits("auto", 4), hits("never", 4)))
	s.decide(t, request(ownHits("auto", 8), ownHits("never", 8)))
	for key, want := range map[string]int64{"auto": 10, "never": 4} {
		look := hits(key, 0)
		if refused := s.decide(t, request(look)).Refused; s.used(t, look) != want || refused != (want == 10) {
			t.Errorf("%s: %d hits are charged, want %d; a look is refused: %v", key, s.used(t, look), want, refused)
		}
	}
}

func TestQuotasOfOneModelApplyTogether(t *testing.T) {
	backend := quota(BackendKey, 9)
	backend.Entries = []*Entry{quota(ModelKey, 9), quota("tenant", 0)}
	total := func(name string) Descriptor { return Descriptor{Pairs: []Pair{{BackendKey, name}}, Hits: 1} }
	usedUp := Descriptor{Pairs: []Pair{{BackendKey, "a"}, {"tenant", "t"}}, Hits: 1}
	otherModel := Descriptor{Pairs: []Pair{{BackendKey, "a"}, {ModelKey, "m"}}, Hits: 1}
	for _, c := range []struct {
		name            string
		descriptors     []Descriptor
		groups, refused bool
	}{
		{"without groups", []Descriptor{total("a"), usedUp}, false, false},
		{"one group", []Descriptor{total("a"), usedUp}, true, true},
		{"another backend has room", []Descriptor{total("a"), usedUp, total("b")}, true, false},
		{"another model has room", []Descriptor{total("a"), usedUp, otherModel}, true, false},
	} {
		req := request(c.descriptors...)
		req.QuotaGroups = c.groups
		resp := newService(backend).decide(t, req)
		if resp.Refused != c.refused || resp.Statuses[0].Exhausted != c.groups {
			t.Errorf("%s: got %+v", c.name, resp)
		}
	}
}

func TestCalendarMonths(t *testing.T) {
	rule := mustRule(limit.Spec{Algorithm: limit.FixedWindow, Limit: 1, Window: 30 * day})
	s := newService(&Entry{Pair: Pair{Key: "a"}, Limit: &Limit{Rate: Rate{Requests: 1, Unit: Month}, Rule: rule}})
	req := request(hits("a", 1))
	s.decide(t, req)
	req.CalendarMonth = true
	resp := s.decide(t, req)
	if resp.Refused || resp.Statuses[0].ResetAfter != 28*day-10*time.Second {
		t.Errorf("got %+v; want a new counter that ends with February", resp)
	}
	id := resp.Statuses[0].Limit.unbounded.ID()
	if !slices.ContainsFunc(s.AuxiliaryRules(), func(r *algorithm.Rule) bool { return r.ID() == id }) {
		t.Error("owners are not told of the rule by which the counter is looked at")
	}
}

// scripted has a function answer in place of the service's table.
type scripted struct {
	*service
	apply func(context.Context, []algorithm.Charge, []limit.Verdict) error
}

func (s scripted) Apply(ctx context.Context, charges []algorithm.Charge, verdicts []limit.Verdict) error {
	return s.apply(ctx, charges, verdicts)
}

func TestNobodyIsAskedAfterAnErrorUnlessARefundFailed(t *testing.T) {
	s := newService(fixed("a", 5))
	broken := errors.New("broken")
	var modes []algorithm.Mode
	counters := scripted{s, func(_ context.Context, charges []algorithm.Charge, _ []limit.Verdict) error {
		modes = append(modes, charges[0].Mode)
		return broken
	}}
	back := hits("a", 1)
	back.Negative = true
	_, err := s.Decide(t.Context(), counters, request(back, hits("a", 0), hits("a", 1)))
	if !errors.Is(err, broken) || !slices.Equal(modes, []algorithm.Mode{algorithm.Refund, algorithm.Peek}) {
		t.Errorf("got %v after the steps %v", err, modes)
	}
}

// An expired context keeps the overdraft from waiting for the silent owner again.
func TestAnOverdraftAfterOnFailureDoesNotWait(t *testing.T) {
	s := newService(fixed("a", 5))
	var expired []bool
	counters := scripted{s, func(ctx context.Context, _ []algorithm.Charge, verdicts []limit.Verdict) error {
		expired = append(expired, ctx.Err() != nil)
		verdicts[0].Source = limit.SourceFallback
		return nil
	}}
	_, err := s.Decide(t.Context(), counters, request(ownHits("a", 9)))
	if err != nil || !slices.Equal(expired, []bool{false, true}) {
		t.Errorf("got %v; the contexts had expired: %v", err, expired)
	}
}

func TestALookThatOnFailureAnswers(t *testing.T) {
	const share = limit.MaxLimit / 3 // of one node in three
	for _, c := range []struct {
		name      string
		verdict   limit.Verdict
		refused   bool
		remaining int64
	}{
		{"within the share", limit.Verdict{Limit: share, Remaining: share - 4}, false, 6},
		{"beyond the share", limit.Verdict{Limit: share, Remaining: share - 11, Allowed: true}, true, 0},
		{"on_failure: deny", limit.Verdict{Limit: limit.MaxLimit, Reason: limit.Unavailable}, true, 0},
	} {
		s := newService(fixed("a", 30))
		counters := scripted{s, func(_ context.Context, _ []algorithm.Charge, verdicts []limit.Verdict) error {
			verdicts[0] = c.verdict
			return nil
		}}
		resp, err := s.Decide(t.Context(), counters, request(hits("a", 0)))
		if err != nil || resp.Refused != c.refused || resp.Statuses[0].Remaining != c.remaining {
			t.Errorf("%s: got %+v, %v", c.name, resp, err)
		}
	}
}
