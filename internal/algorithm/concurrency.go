package algorithm

import (
	"math"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// MaxConcurrency is the largest limit of a concurrency rule.
const MaxConcurrency = 100_000

// concurrency limits how many requests run at once. It charges nothing and has no state: all that counts is what
// requests hold beside it.
type concurrency struct{ limit int64 }

func (k concurrency) inspect(State, int64) limit.Verdict {
	return limit.Verdict{Limit: k.limit, Remaining: k.limit}
}

func (k concurrency) peek(State, int64, int64) limit.Verdict {
	return limit.Verdict{Allowed: true, Limit: k.limit, Remaining: k.limit}
}

func (concurrency) refund(State, int64, int64, int64) State { return State{} }
func (concurrency) freshAt(State) int64                     { return 0 }
func (concurrency) until(State, int64, int64) time.Duration { return 0 }
func (concurrency) carry(strategy, State, int64) State      { return State{} }
func (concurrency) ship(State, int64) Shipped               { return Shipped{} }
func (concurrency) receive(Shipped, int64) State            { return State{} }
func (concurrency) merge(State, State, int64) State         { return State{} }
func (concurrency) lapsesAt(State, int64) int64             { return math.MaxInt64 }
func (concurrency) add(State, int64, int64) State           { return State{} }
func (concurrency) addHeld(State, int64, int64, Held) State { return State{} }

func (concurrency) fade(s State, _ int64, h Held) (State, Held) { return s, h }

// checkConcurrency refuses what belongs to rules that count over time.
func checkConcurrency(s limit.Spec) *limit.SpecError {
	switch {
	case s.Limit > MaxConcurrency:
		return &limit.SpecError{Field: "limit", Problem: "is too large; concurrency allows at most 100000"}
	case s.Window != 0 || s.Calendar != limit.NoCalendar:
		return &limit.SpecError{Field: "window", Problem: "does not apply to concurrency, which counts the requests that run at the same time; remove it"}
	case s.Durability != limit.DurabilityAuto:
		return &limit.SpecError{Field: "durability", Problem: "does not apply to concurrency, because each node tracks its own running requests; remove it"}
	case s.Scope != limit.ScopeRegion:
		return &limit.SpecError{Field: "scope", Problem: "is global, but regions cannot share a concurrency limit; remove it"}
	}
	return nil
}
