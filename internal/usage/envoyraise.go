package usage

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
)

// applyRaises gives the limit of a descriptor the raises of its values, and says what a further raise must name. The
// lookup was for name.
func (v *View) applyRaises(set *rules.Set, l *tierLimit, name string) {
	own := ownValues(set, l)
	for _, value := range own {
		l.Rule = set.Raises().OfDescriptor(l.Rule, value)
	}
	customer := name
	if len(own) == 1 {
		customer = own[0]
	}
	isForeignHash := v.cfg.Namer == nil && strings.HasPrefix(customer, rules.HashedPrefix)
	if slices.Contains(own, customer) && customer != "" && !isForeignHash {
		l.envoy.raise = &status.RaiseTarget{Subject: status.Subject{Kind: status.KeySubject, Name: customer}, Rule: l.Rule.Name}
	}
}

// ownValues returns the values of a descriptor that its domain does not spell out. A value is a hash if the lookup does
// not know it.
func ownValues(set *rules.Set, l *tierLimit) []string {
	d := descriptor.Descriptor{Pairs: l.envoy.pairs}
	statuses, err := set.Domain(l.envoy.domain).Match(&descriptor.Request{Domain: l.envoy.domain, Descriptors: []descriptor.Descriptor{d}})
	if err != nil || !statuses[0].Counts() || statuses[0].Limit.Rule.Name != l.Rule.Name {
		return nil
	}
	return statuses[0].OwnValues(d.Pairs)
}
