package match

import (
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// addressLimit bounds what one address may do with all the keys that it makes up. It
// stands beside a tier's rule that counts by client. Many clients may share an address, so
// the limit is generous, and losing its counter does little harm: it is not replicated, and
// requests pass while its owner cannot be reached.
type addressLimit struct {
	rule         algorithm.Rule
	stem         string // of its counters
	onlyByClient bool   // as the rule beside it
}

// addressSuffix is appended to the rule's name to name the limit.
const addressSuffix = "-by-address"

// addressProperty takes the client's place in the counters' names. No rule can count by
// its label, so no rule has counters with these names.
var addressProperty = schema.Property{Kind: schema.ByIP, Label: counter.ByBackstop}

// addressLimitsOf returns the limit beside each rule of a tier, nil for a rule without one;
// and nil if no rule has one.
func addressLimitsOf(ed *schema.Entity) []*addressLimit {
	if ed.Name.Kind != schema.TierEntity {
		return nil
	}
	names := map[string]bool{}
	for _, d := range ed.Rules {
		names[d.Name] = true
	}
	var limits []*addressLimit
	for i, d := range ed.Rules {
		l := addressLimitOf(d, ed.Name)
		if l == nil {
			continue
		}
		for names[l.rule.Name] {
			l.rule.Name += addressSuffix
		}
		names[l.rule.Name] = true
		if limits == nil {
			limits = make([]*addressLimit, len(ed.Rules))
		}
		limits[i] = l
	}
	return limits
}

// addressLimitOf returns nil if made-up keys gain a client nothing, or if ten times the
// rule's limit is too large for a rule.
func addressLimitOf(d *schema.Rule, of schema.EntityName) *addressLimit {
	if d.Unlimited || d.Shadow || d.Spec.Limit == 0 || !slices.ContainsFunc(d.By, isClient) {
		return nil
	}
	spec := limit.Spec{
		Algorithm:  limit.TokenBucket,
		Limit:      customer.PerAddress * d.Spec.Limit,
		Window:     lengthOf(d.Spec),
		Burst:      customer.PerAddress * max(d.Spec.Limit, d.Limit.Capacity()),
		Durability: limit.DurabilityNone,
	}
	if d.Spec.Algorithm == limit.Concurrency {
		spec = limit.Spec{Algorithm: limit.Concurrency, Limit: min(spec.Limit, algorithm.MaxConcurrency)}
	}
	rule, err := algorithm.NewRule(spec)
	if err != nil {
		return nil
	}
	rule.Name, rule.Tier, rule.OnFailure, rule.Jitter, rule.Quiet = d.Name, of.Name, limit.FailAllow, d.Jitter, true
	rule.PerRequest, rule.Estimate = d.PerRequest, d.Estimate
	by := slices.Clone(d.By)
	by[slices.IndexFunc(by, isClient)] = addressProperty
	rulePart := rulePartOf(d.Name, spec.Algorithm, nameSuffix(of, d, &spec), by)
	return &addressLimit{rule: *rule, stem: counter.Stem(of.Name, rulePart), onlyByClient: len(by) == 1}
}

func isClient(d schema.Property) bool { return d.Kind == schema.ByClient }

// appendCounter appends the name of the address's counter beside a counter of the rule.
func (l *addressLimit) appendCounter(dst []byte, beside counter.Name, addr netip.Addr) []byte {
	dst = append(dst, l.stem...)
	if l.onlyByClient { // saves reading the name in most checks
		return counter.AppendAddr(dst, addr)
	}
	return beside.AppendBackstopValues(dst, addr)
}

// AddressLimits returns the per-IP backstop limits that accompany the rules of tiers, for clients that
// choose their own key. [Table.Rules] does not return them.
func (s *Table) AddressLimits() iter.Seq[*algorithm.Rule] {
	return func(yield func(*algorithm.Rule) bool) {
		for _, e := range s.entities(schema.TierEntity) {
			for _, l := range e.byAddress {
				if l != nil && !yield(&l.rule) {
					return
				}
			}
		}
	}
}

// lengthOf returns the length of the rule's window; for a month or a year, of the shortest one.
func lengthOf(s limit.Spec) time.Duration {
	const day = 24 * time.Hour
	switch s.Calendar {
	case limit.CalendarDay:
		return day
	case limit.CalendarWeek:
		return 7 * day
	case limit.CalendarMonth:
		return 28 * day
	case limit.CalendarYear:
		return 365 * day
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
		name := m.keep(l.appendCounter(m.counterNames, beside, addr))
		m.Winners = append(m.Winners, Winner{Rule: &l.rule, Counter: name, Weight: m.Winners[i].Weight})
	}
}
