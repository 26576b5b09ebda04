package usage

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

func (v *View) resetDescriptors(ctx context.Context, domain string, descriptors []string, author string) (limit.ResetResult, error) {
	counters, err := v.descriptorCounters(domain, descriptors)
	if err != nil {
		return limit.ResetResult{}, err
	}
	var limits []tierLimit
	for _, c := range counters {
		if resettable(c.Rule) {
			limits = append(limits, tierLimit{Winner: match.Winner{Counter: c.Counter, Rule: c.Rule}})
		}
	}
	rows, err := v.readRows(ctx, limits)
	if err != nil {
		return limit.ResetResult{}, err
	}
	return v.reset(ctx, resetTargets{active: rows}, author, v.loggedDescriptors(descriptors))
}

// InspectDescriptor peeks at the counter of one of Envoy's descriptors, and also returns its name. Of the two counters of a monthly limit,
// it returns the one that has less left.
func (v *View) InspectDescriptor(ctx context.Context, domain, text string) (least limit.Verdict, counter []byte, err error) {
	counters, err := v.descriptorCounters(domain, []string{text})
	if err != nil {
		return least, nil, err
	}
	least.Allowed = true
	for _, c := range counters {
		c.Mode = algorithm.Peek
		c.Cost = 1
		peeked := make([]limit.Verdict, 1)
		if err := v.cfg.Counters.DecideAll(ctx, storedCalls([]owner.Call{{Charge: c}}), peeked); err != nil {
			return limit.Verdict{}, nil, err
		}
		if counter == nil || peeked[0].Remaining < least.Remaining {
			least = peeked[0]
			counter = c.Counter
		}
	}
	return least, counter, nil
}

// descriptorCounters returns the counters of descriptors that are written as text.
func (v *View) descriptorCounters(name string, descriptors []string) ([]algorithm.Charge, error) {
	if err := v.cfg.Failed(); err != nil {
		return nil, err
	}
	set := v.cfg.Rules()
	domain := set.Domain(name)
	if domain == nil {
		return nil, &limit.InputError{Field: "domain", Problem: fmt.Sprintf("%.64q is unknown; known domains: %q", name, set.Domains())}
	}
	if n := len(descriptors); n == 0 || n > limit.MaxLimits {
		return nil, &limit.InputError{Field: "descriptors", Problem: fmt.Sprintf("has %d entries; it must have 1 to %d", n, limit.MaxLimits)}
	}
	var counters []algorithm.Charge
	for i, text := range descriptors {
		d, err := descriptor.Parse(text)
		if err != nil {
			return nil, &limit.InputError{Field: fmt.Sprintf("descriptors[%d]", i), Problem: err.Error()}
		}
		counters = append(counters, domain.Counters(name, d.Pairs)...)
	}
	return counters, nil
}
