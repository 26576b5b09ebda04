package waiters

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// A costedCheck is a check of a waiter, with its part of the waiter's cost.
type costedCheck struct {
	limit.Request
	countsCost bool
	mayHold    bool // the waiter has asked for a hold
	isHeld     bool
}

// wouldLoseSlot reports whether any number of callers would be served at once, because none of them keeps a slot of the rule.
// A check with AsRuled asks for that, like an ordinary check by the rules.
func (c *costedCheck) wouldLoseSlot(rule *algorithm.Rule) bool {
	return rule.Algorithm == limit.Concurrency && !rule.Shadow && !c.mayHold && !c.Peek && !c.AsRuled
}

// shareCost returns copies of the checks of w, and decides what each of them costs and whether it is held.
func shareCost(w *wait.Waiter) ([]costedCheck, error) {
	if err := validateGroup(w); err != nil {
		return nil, err
	}
	countsCost, err := costCounters(w)
	if err != nil {
		return nil, err
	}
	checks := make([]costedCheck, len(w.Checks))
	for i := range checks {
		c := &checks[i]
		c.Request = w.Checks[i]
		c.Holds = nil
		c.mayHold = w.Holds
		c.countsCost = countsCost(&c.Request)
		if c.Cost == 0 && w.Cost != 0 && (c.countsCost || w.Cost == free.Cost) {
			c.Cost = w.Cost
			c.Estimate = 0
		}
		hasAmount := c.Cost != 0 || estimateOf(&c.Request) > 0 || len(checks) == 1
		c.isHeld = w.Holds && (isSlots(&c.Request) || c.countsCost && hasAmount)
		if c.isHeld && c.Cost == 0 && c.Limit != nil && estimateOf(&c.Request) == 0 {
			c.Cost = 1
		}
	}
	return checks, nil
}

func validateGroup(w *wait.Waiter) error {
	if len(w.Checks) == 0 || len(w.Checks) > limit.MaxLimits {
		return &limit.InputError{Field: "checks", Problem: fmt.Sprintf("has %d entries; it must have from 1 to %d", len(w.Checks), limit.MaxLimits)}
	}
	if w.Cost < 0 && w.Cost != free.Cost || w.Cost > limit.MaxCost {
		return &limit.InputError{Field: "cost", Problem: fmt.Sprintf("is %d; it must be an integer from 0 to %d", w.Cost, int64(limit.MaxCost))}
	}
	for i := range w.Checks {
		if err := validateWaiting(&w.Checks[i], w.Holds); err != nil {
			return inCheck(err, i, len(w.Checks))
		}
	}
	return nil
}

func validateWaiting(check *limit.Request, holds bool) error {
	if check.Resume {
		return &limit.InputError{Field: "resume", Problem: "is for a request that is already running, which cannot wait"}
	}
	if isSlots(check) && !holds && !check.Peek && !requests.IsShadow(check) {
		return errKeepsNoSlot("limit.algorithm", check.Limit.Name)
	}
	return nil
}

func errKeepsNoSlot(field, name string) error {
	const format = "%q is a concurrency limit, and a plain wait cannot keep its slot; " +
		"wait for a hold, with Acquire in Go, withHold in Node.js, or reserve in Python"
	return &limit.InputError{Field: field, Problem: fmt.Sprintf(format, name)}
}

// costCounters returns a function that reports whether a check counts the waiter's cost.
func costCounters(w *wait.Waiter) (func(*limit.Request) bool, error) {
	if slices.ContainsFunc(w.Checks, func(c limit.Request) bool { return estimateOf(&c) > 0 }) {
		return func(c *limit.Request) bool { return estimateOf(c) > 0 }, nil
	}
	candidates := 0
	lacksCost := false
	for i := range w.Checks {
		if !isSlots(&w.Checks[i]) {
			candidates++
			lacksCost = lacksCost || w.Checks[i].Cost == 0
		}
	}
	if candidates > 1 && w.Cost > 1 && lacksCost {
		return nil, &limit.InputError{Field: "cost", Problem: "could be meant for several limits of the group; give the limit that counts the cost an estimate"}
	}
	return func(c *limit.Request) bool { return candidates == 1 && !isSlots(c) }, nil
}

func isSlots(check *limit.Request) bool {
	return check.Limit != nil && check.Limit.Algorithm == limit.Concurrency
}

// estimateOf returns the estimate of a check or of its limit in code, or 0.
func estimateOf(check *limit.Request) int64 {
	if isSlots(check) {
		return 0
	}
	if check.Limit == nil {
		return check.Estimate
	}
	return cmp.Or(check.Estimate, check.Limit.Estimate)
}
