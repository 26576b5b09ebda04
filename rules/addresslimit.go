package rules

import (
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// addressLimit bounds what one address may do with all the keys that it makes up. It
// stands beside a tier's rule that counts by client. Many clients may share an address, so
// the limit is generous, and losing its counter does little harm: it is not replicated, and
// requests pass while its owner cannot be reached.
type addressLimit struct {
	rule          limit.Rule
	counterPrefix string     // start of its counters' names, up to the values
	ruleBy        []property // of the rule beside it
	valuesAt      int        // offset of the values in the names of that rule's counters
}

const (
	// addressFactor is how many clients at their limit may share one address.
	addressFactor = 10
	// addressSuffix is appended to the rule's name to name the limit.
	addressSuffix = "-by-address"
)

// addressProperty takes the client's place in the counters' names. No rule can count by
// its label, so no rule has counters with these names.
var addressProperty = property{kind: byIP, label: "address"}

// addressLimits returns the limit beside each rule of a tier, nil for a rule without one;
// and nil if no rule has one.
func (ed *entityDraft) addressLimits() []*addressLimit {
	if ed.name.Kind != TierEntity {
		return nil
	}
	names := map[string]bool{}
	for _, d := range ed.rules {
		names[d.name] = true
	}
	var limits []*addressLimit
	for i, d := range ed.rules {
		l := d.addressLimit(ed.name)
		if l == nil {
			continue
		}
		for names[l.rule.Name] {
			l.rule.Name += addressSuffix
		}
		names[l.rule.Name] = true
		if limits == nil {
			limits = make([]*addressLimit, len(ed.rules))
		}
		limits[i] = l
	}
	return limits
}

// addressLimit returns nil if made-up keys gain a client nothing, or if ten times the
// rule's limit is too large for a rule.
func (d *ruleDraft) addressLimit(of EntityName) *addressLimit {
	if d.unlimited || d.shadow || d.spec.Limit == 0 || !slices.ContainsFunc(d.by, isClient) {
		return nil
	}
	spec := limit.Spec{
		Algorithm:  limit.TokenBucket,
		Limit:      addressFactor * d.spec.Limit,
		Window:     lengthOf(d.spec),
		Burst:      addressFactor * max(d.spec.Limit, d.rule.Capacity()),
		Durability: limit.DurabilityNone,
	}
	if d.spec.Algorithm == limit.Concurrency {
		spec = limit.Spec{Algorithm: limit.Concurrency, Limit: min(spec.Limit, limit.MaxConcurrency)}
	}
	rule, err := limit.NewRule(spec)
	if err != nil {
		return nil
	}
	rule.Name, rule.Tier, rule.OnFailure, rule.Jitter, rule.Quiet = d.name, of.Name, limit.FailAllow, d.jitter, true
	rule.PerRequest, rule.Estimate = d.perRequest, d.estimate
	by := slices.Clone(d.by)
	by[slices.IndexFunc(by, isClient)] = addressProperty
	valuesAt := len(appendNameParts(appendPart(nil, of.Name), d.name, d.spec.Algorithm, d.by))
	if d.counter != "" {
		valuesAt = len(d.sharedCounter().prefix)
	}
	return &addressLimit{
		rule:          *rule,
		counterPrefix: string(appendNameParts(appendPart(nil, of.Name), d.name, spec.Algorithm, by)),
		ruleBy:        d.by,
		valuesAt:      valuesAt,
	}
}

func isClient(d property) bool { return d.kind == byClient }

// appendCounter appends the name of the address's counter. It has the values of the rule's
// counter beside it, with the address in the client's place.
func (l *addressLimit) appendCounter(dst, beside []byte, addr netip.Addr) []byte {
	dst = append(dst, l.counterPrefix...)
	if len(l.ruleBy) == 1 {
		return appendAddr(dst, addr)
	}
	rest := beside[l.valuesAt:]
	for _, d := range l.ruleBy {
		_, behind, _ := cutPart(rest)
		if d.kind == byClient {
			dst = appendAddr(dst, addr)
		} else {
			dst = append(dst, rest[:len(rest)-len(behind)]...)
		}
		rest = behind
	}
	return dst
}

// AddressLimits returns the per-IP backstop limits that accompany the rules of tiers, for clients that
// choose their own key. [Set.Rules] does not return them.
func (s *Set) AddressLimits() iter.Seq[*limit.Rule] {
	return func(yield func(*limit.Rule) bool) {
		for _, e := range s.entities(TierEntity) {
			for _, l := range e.byAddress {
				if l != nil && !yield(&l.rule) {
					return
				}
			}
		}
	}
}

// lengthOf returns the length of the rule's window; for a month, of the shortest one.
func lengthOf(s limit.Spec) time.Duration {
	const day = 24 * time.Hour
	switch s.Calendar {
	case limit.CalendarDay:
		return day
	case limit.CalendarMonth:
		return 28 * day
	}
	return s.Window
}

// addAddressLimits adds the address limits that stand beside the winners, up to the most limits
// that one request may have.
func (m *Matches) addAddressLimits(addr netip.Addr) {
	for i := range m.Winners {
		l, beside := m.Winners[i].byAddress, m.Winners[i].Counter
		if l == nil || beside == nil || len(m.Winners) == limit.MaxLimits {
			continue
		}
		start := len(m.counterNames)
		m.counterNames = l.appendCounter(m.counterNames, beside, addr)
		m.Winners = append(m.Winners, Winner{Rule: &l.rule, Counter: slices.Clip(m.counterNames[start:]), Weight: m.Winners[i].Weight})
	}
}
