package limiter

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// limitCase is a case of sdk/testdata/limits.json, which describes the fields.
type limitCase struct {
	Name  string
	Limit struct {
		Limit, Estimate          int64
		Burst                    *int64
		Window, Timezone, Starts string
		Algorithm                limit.Algorithm
		OnFailure                string `json:"on_failure"`
		Durability               limit.Durability
		Shadow                   bool
		BillingDay               int `json:"billing_day"`
	}
	Steps []limitStep
}

type limitStep struct {
	Op              string
	Times           int
	Cost, Remaining *int64
	Settle          any
	Allowed         bool
	Delayed         *bool
	With            struct {
		Limit      *int64
		BillingDay int `json:"billing_day"`
	}
	Quota  limit.Quota
	Resets map[string]int
}

func TestSharedLimitCases(t *testing.T) {
	text, err := os.ReadFile("../sdk/testdata/limits.json")
	if err != nil {
		t.Fatal(err)
	}
	var table struct {
		About []string
		Cases []limitCase
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields() // so that a new option cannot go untested
	if err := decoder.Decode(&table); err != nil || len(table.Cases) == 0 {
		t.Fatal(len(table.Cases), err)
	}
	onNodes(t, nil, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		for _, c := range table.Cases {
			if c.Limit.Starts == "" { // a policy has no such option
				c.run(t, rl, pass)
			}
		}
	})
}

func (c *limitCase) declare(t *testing.T, rl *Limiter) *Policy {
	l := &c.Limit
	onFailure, err := limit.ParseOnFailure(cmp.Or(l.OnFailure, "local"))
	if err != nil {
		t.Fatal(err)
	}
	opts := []Option{Timezone(l.Timezone), Estimate(l.Estimate), OnFailure(onFailure), Durability(l.Durability)}
	if l.Algorithm != 0 {
		opts = append(opts, Algorithm(l.Algorithm))
	}
	if l.Shadow {
		opts = append(opts, Shadow())
	}
	switch {
	case l.Burst == nil:
	case *l.Burst == 0:
		opts = append(opts, Burst(limit.NoQueue))
	default:
		opts = append(opts, Burst(*l.Burst))
	}
	periods := map[string]time.Duration{"": AtOnce, "day": CalendarDay, "week": CalendarWeek, "month": CalendarMonth, "year": CalendarYear}
	per, isNamed := periods[l.Window]
	if !isNamed {
		per, _ = time.ParseDuration(l.Window) // 0 makes the policy invalid
	}
	p, err := rl.NewPolicy(c.Name, l.Limit, per, opts...)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (c *limitCase) run(t *testing.T, rl *Limiter, pass func(time.Duration)) {
	declared := c.declare(t, rl)
	for i, step := range c.Steps {
		p := declared.WithBillingDay(cmp.Or(step.With.BillingDay, c.Limit.BillingDay))
		if step.With.Limit != nil {
			p = p.WithLimit(*step.With.Limit)
		}
		if step.Op == "quota" {
			step.checkQuota(t, c.Name, p)
			continue
		}
		var v limit.Verdict
		for range max(step.Times, 1) {
			var err error
			v, err = step.take(t, p)
			isDelayWrong := step.Delayed != nil && *step.Delayed != (v.Delay > 0)
			if err != nil || v.Allowed != step.Allowed || isDelayWrong {
				t.Fatalf("%s: step %d gets %+v, %v", c.Name, i+1, v, err)
			}
			if step.Settle != nil {
				pass(time.Second)
			}
		}
		if step.Remaining != nil && *step.Remaining != v.Remaining {
			t.Errorf("%s: after step %d, %d units remain, want %d", c.Name, i+1, v.Remaining, *step.Remaining)
		}
	}
}

func (s *limitStep) checkQuota(t *testing.T, name string, p *Policy) {
	got, err := p.Quota(t.Context(), "ann")
	checkReset(t, name, got.ResetAt, s.Resets)
	got.ResetAt = time.Time{}
	if err != nil || got != s.Quota {
		t.Errorf("%s: the quota is %+v, want %+v: %v", name, got, s.Quota, err)
	}
}

// checkReset compares a time with the field resets of a step.
func checkReset(t *testing.T, name string, at time.Time, want map[string]int) {
	t.Helper()
	at = at.UTC()
	got := map[string]int{"day": at.Day(), "weekday": int(at.Weekday()), "month": int(at.Month())}
	for part, n := range want {
		if got[part] != n {
			t.Errorf("%s: the quota resets at %v, want the %s %d", name, at, part, n)
		}
	}
}

func (s *limitStep) take(t *testing.T, p *Policy) (limit.Verdict, error) {
	switch {
	case s.Op == "peek":
		return p.Peek(t.Context(), "ann")
	case s.Op == "reset":
		return limit.Verdict{}, p.Reset(t.Context(), "ann")
	case s.Op == "hold":
		return s.hold(t, p)
	case s.Cost != nil:
		return p.AllowN(t.Context(), "ann", *s.Cost)
	}
	return p.Allow(t.Context(), "ann")
}

// hold counts a job as denied if it would have to wait.
func (s *limitStep) hold(t *testing.T, p *Policy) (limit.Verdict, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	hold, err := p.Acquire(ctx, "ann")
	_, isDenied := errors.AsType[*limit.DeniedError](err)
	if isDenied || errors.Is(err, context.DeadlineExceeded) {
		return limit.Verdict{}, nil
	}
	switch cost := s.Settle.(type) {
	case float64:
		hold.Settle(int64(cost))
	case string:
		hold.Settle(limit.AsHeld)
	default:
		t.Cleanup(func() { hold.Settle(limit.AsHeld) })
	}
	return limit.Verdict{Allowed: true}, err
}
