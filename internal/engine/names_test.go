package engine

import (
	"context"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// scopeLog counts the calls by their field LocalOnly.
type scopeLog struct {
	Counters
	calls map[bool]int
}

func (l scopeLog) note(calls ...owner.Call) {
	for i := range calls {
		l.calls[calls[i].LocalOnly]++
	}
}

func (l scopeLog) Decide(ctx context.Context, call *owner.Call, v *limit.Verdict) error {
	l.note(*call)
	return l.Counters.Decide(ctx, call, v)
}

func (l scopeLog) DecideAll(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	l.note(calls...)
	return l.Counters.DecideAll(ctx, calls, verdicts)
}

func (l scopeLog) ViewAll(ctx context.Context, calls []owner.Call, verdicts []limit.Verdict) error {
	l.note(calls...)
	return l.Counters.ViewAll(ctx, calls, verdicts)
}

func (l scopeLog) DecideEach(ctx context.Context, calls []owner.Call, answer func(int, *limit.Verdict, error)) {
	l.note(calls...)
	l.Counters.DecideEach(ctx, calls, answer)
}

func TestCallsStayOnTheNodeWhileTheClientsNameIsUnknown(t *testing.T) {
	set, err := rules.Parse("rules.yaml", []byte(`
tiers:
  one: [{name: a, algorithm: fixed_window, limit: 1, window: 1h}]
  two:
    - {name: a, algorithm: fixed_window, limit: 1, window: 1h}
    - {name: b, algorithm: token_bucket, limit: 5, window: 1m}
  blocking: [{name: a, algorithm: fixed_window, limit: 1, window: 1h, block_for: 2h}]
  queue: [{name: a, algorithm: leaky_bucket, limit: 1, burst: 5, window: 1h}]
  slots: [{name: a, algorithm: concurrency, limit: 1}]
`))
	if err != nil {
		t.Fatal(err)
	}
	e := newEngine()
	e.cfg.Rules.(*local).set = set
	log := scopeLog{e.cfg.Counters, map[bool]int{}}
	e.cfg.Counters = log
	e.cfg.Namer = customer.NewNamer(rules.HashedNames, [16]byte{})
	e.cfg.NamerReady = func() bool { return false }

	for _, tier := range []string{"one", "two", "blocking", "queue", "slots"} {
		for name, check := range checkers(t, e) {
			for _, secret := range []bool{true, false} {
				clear(log.calls)
				for range 3 { // the second request is denied, and the third finds the block
					_, err := check(limit.Request{Key: name, Tier: tier, Secret: secret, MaxDelay: time.Second, Holds: new(limit.Holds)})
					if err != nil {
						t.Fatal(err)
					}
				}
				if log.calls[secret] == 0 || log.calls[!secret] > 0 {
					t.Errorf("%s in the tier %s, with Secret %v: the calls by LocalOnly are %v", name, tier, secret, log.calls)
				}
			}
		}
	}
}
