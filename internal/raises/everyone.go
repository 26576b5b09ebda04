package raises

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// A raise for everyone applies only to limits in code, because a rule can be changed without a deploy anyway. It is
// applied after the raises of the customer, and to every counter of the limit.

// backstopRaise returns the raise that keeps the per-IP backstop of a limit in proportion to a raise for everyone. The
// raise of one key lifts the backstop instead, but this raise is also for the keys that a client makes up.
func backstopRaise(r schema.Raise) *raise {
	scaled := func(n int64) int64 { return min(customer.PerAddress*n, limit.MaxLimit-1) }
	r.Limit = scaled(r.Limit)
	if r.Burst > 0 {
		r.Burst = max(r.Limit, scaled(r.Burst))
	}
	return &raise{Raise: r}
}

// ForEveryone returns the rule of a counter with the raise for everyone, if the counter has one that has not ended.
// There must be raises.
func (s Raises) ForEveryone(name counter.Name, rule *algorithm.Rule) *algorithm.Rule {
	return s.forEveryoneWith(name, rule, (*raise).versionOf)
}

func (s Raises) forEveryoneWith(name counter.Name, rule *algorithm.Rule, apply func(*raise, *algorithm.Rule) *algorithm.Rule) *algorithm.Rule {
	p := name.Cut()
	if !p.InCode() {
		return rule
	}
	found := s.forEveryone.Get(string(p.Rule))
	if len(found) == 0 || found[0].Expired(s.Passed) {
		return rule
	}
	r := found[0]
	if isBackstop := subjectsOf(&p) == 0; isBackstop {
		return apply(r.backstop, rule)
	}
	return apply(r, rule)
}

// checkForEveryone refuses a raise that seems to be meant for a rule. The raise has the name as it was written.
func (s Raises) checkForEveryone(written schema.Raise) error {
	_, isRule := s.LimitsRaisedBy(schema.Raise{Rule: written.Rule})
	for rule := range s.Around(schema.Raise{}) {
		isRule = isRule || rule.FullName() == written.Rule
	}
	if !isRule {
		return nil
	}
	text := fmt.Sprintf("%.64q is a rule, and only a limit in code can be raised for everyone; change the rule's limit instead, "+
		"or write %s/NAME for a limit in code with the same name", written.Rule, limit.CallerTier)
	return &schema.Error{Problems: []schema.Problem{{File: string(schema.RaiseEntity), Line: 1, Column: 1, Field: "rule", Text: text}}}
}
