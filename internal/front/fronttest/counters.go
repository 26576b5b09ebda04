package fronttest

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

var Noon = time.Date(2025, 2, 1, 12, 0, 0, 0, time.UTC)

// Counters is a Checker with a rule for each tier and a counter for each key.
type Counters struct {
	backend.NoLocal

	mu     sync.Mutex
	Now    func() time.Time
	Tiers  map[string]*algorithm.Rule // nil: no rule applies
	states map[string]algorithm.State
	Asked  []limit.Request
}

func NewCounters(tiers map[string]*algorithm.Rule) *Counters {
	return &Counters{Now: func() time.Time { return Noon }, Tiers: tiers, states: map[string]algorithm.State{}}
}

func (c *Counters) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return c.decide(ctx, req, (*algorithm.Rule).Take)
}

func (c *Counters) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return c.decide(ctx, req, (*algorithm.Rule).Refund)
}

func (c *Counters) decide(ctx context.Context, req limit.Request, step func(*algorithm.Rule, algorithm.State, int64, int64) (algorithm.State, limit.Verdict)) (limit.Verdict, error) {
	if err := requests.Validate(&req); err != nil {
		return limit.Verdict{}, err
	}
	tier := cmp.Or(req.Tier, "default")
	rule, ok := c.Tiers[tier]
	if !ok {
		return limit.Verdict{}, &limit.InputError{Field: "tier", Problem: "is unknown; there are default, free"}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Asked = append(c.Asked, req)
	if rule == nil {
		return limit.Verdict{Allowed: true}, ctx.Err()
	}
	name, now := tier+"\x00"+req.Key, c.Now().UnixNano()
	var v limit.Verdict
	if req.Peek {
		v = rule.Peek(c.states[name], now, requests.Units(&req))
	} else {
		c.states[name], v = step(rule, c.states[name], now, requests.Units(&req))
	}
	v.Rule, v.Source = rule.Public(), limit.SourceForwarded
	return v, ctx.Err()
}

// Keys returns the keys that were checked, in order.
func (c *Counters) Keys() []string {
	return each.Map(c.Asked, func(req limit.Request) string { return req.Key })
}

func (c *Counters) LimitsJSON() []byte { return []byte(`{"tiers":{}}`) }

func (c *Counters) TierJSON(tier string) ([]byte, bool) {
	_, ok := c.Tiers[tier]
	return []byte(`{"rules":["` + tier + `"]}`), ok
}

// CheckExplained returns the key, and the number of requests so far.
func (c *Counters) CheckExplained(ctx context.Context, req limit.Request) (limit.Verdict, []byte, error) {
	c.mu.Lock()
	explanation := fmt.Appendf(nil, `["%s after %d checks"]`, req.Key, len(c.Asked))
	c.mu.Unlock()
	v, err := c.Check(ctx, req)
	return v, explanation, err
}

func NewRule(t testing.TB, name string, spec limit.Spec) *algorithm.Rule {
	t.Helper()
	r, err := algorithm.NewRule(spec)
	if err != nil {
		t.Fatal(err)
	}
	r.Name, r.Tier = name, "default"
	return r
}

func PerMinute(t testing.TB, n int64) *algorithm.Rule {
	return NewRule(t, "global", limit.Spec{Algorithm: limit.FixedWindow, Limit: n, Window: time.Minute})
}

// Limited returns a Checker that admits n requests a minute for each key, in the tiers default
// and free.
func Limited(t testing.TB, n int64) *Counters {
	return NewCounters(map[string]*algorithm.Rule{"default": PerMinute(t, n), "free": PerMinute(t, n)})
}

type Says struct {
	backend.NoLocal
	Verdict limit.Verdict
}

func (s Says) Check(context.Context, limit.Request) (limit.Verdict, error) { return s.Verdict, nil }

func (s Says) Refund(context.Context, limit.Request) (limit.Verdict, error) { return s.Verdict, nil }
