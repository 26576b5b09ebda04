package engine

import (
	"context"
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/rules/descriptor"
)

// ResetDescriptors empties the counters of Envoy's descriptors, each written like plan=free,user=ann.
func (e *Engine) ResetDescriptors(ctx context.Context, domain string, descriptors ...string) (limit.ResetResult, error) {
	counters, err := e.countersOf(domain, descriptors)
	if err != nil {
		return limit.ResetResult{}, err
	}
	var limits []tierLimit
	for _, c := range counters {
		if resettable(c.Rule) {
			limits = append(limits, tierLimit{Winner: rules.Winner{Counter: c.Counter, Rule: c.Rule}})
		}
	}
	gauges, err := e.readGauges(ctx, limits)
	if err != nil {
		return limit.ResetResult{}, err
	}
	return e.reset(ctx, &Reset{Client: strings.Join(descriptors, " ")}, resetTargets{active: gauges})
}

// InspectDescriptor is Inspect for one of Envoy's descriptors. Of the two counters of a monthly limit,
// it returns the one that has less left.
func (e *Engine) InspectDescriptor(ctx context.Context, domain, text string) (v limit.Verdict, counter []byte, err error) {
	counters, err := e.countersOf(domain, []string{text})
	if err != nil {
		return v, nil, err
	}
	v.Allowed = true
	for _, c := range counters {
		c.Mode = limit.Peek
		c.Cost = 1
		var peeked limit.Verdict
		if err := e.cfg.Counters.Decide(ctx, &owner.Call{Charge: c}, &peeked); err != nil {
			return limit.Verdict{}, nil, err
		}
		if counter == nil || peeked.Remaining < v.Remaining {
			v = peeked
			counter = c.Counter
		}
	}
	return v, counter, nil
}

// countersOf returns the counters of descriptors that are written as text.
func (e *Engine) countersOf(name string, descriptors []string) ([]limit.Charge, error) {
	if err := e.failed(); err != nil {
		return nil, err
	}
	set := e.cfg.Rules.Set()
	domain := set.Domain(name)
	if domain == nil {
		return nil, &limit.InputError{Field: "domain", Problem: fmt.Sprintf("%.64q is unknown; known domains: %q", name, set.Domains())}
	}
	if n := len(descriptors); n == 0 || n > limit.MaxLimits {
		return nil, &limit.InputError{Field: "descriptors", Problem: fmt.Sprintf("has %d entries; it must have 1 to %d", n, limit.MaxLimits)}
	}
	var counters []limit.Charge
	for i, text := range descriptors {
		d, err := descriptor.Parse(text)
		if err != nil {
			return nil, &limit.InputError{Field: fmt.Sprintf("descriptors[%d]", i), Problem: err.Error()}
		}
		counters = append(counters, domain.Counters(name, d.Pairs)...)
	}
	return counters, nil
}
