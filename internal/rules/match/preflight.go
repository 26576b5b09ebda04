package match

import (
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/customer"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/transport/address"
	"github.com/ringlimit/ringlimit/limit"
)

// A browser sends a CORS preflight without the client's credentials, and drops the real request if the preflight is
// denied. If the limits of anonymous clients counted preflights, they would limit every paying customer too. Anybody
// can forge a preflight, however, so each IP address may send only so many per second.
//
// A preflight can also have a key, for example an account in its path. Limits per address do not protect that account
// from a client with many addresses. Such a preflight counts toward a second counter with the rule's numbers.

// preflightBackstop returns the limit for a preflight that has enforced rules, none of which counts it by its IP address.
var preflightBackstop = sync.OnceValue(func() *CallerRule {
	c, err := CompileCallerLimit(limit.CallerLimit{
		Name:       "preflight" + addressSuffix,
		Algorithm:  limit.TokenBucket,
		Limit:      100,
		Window:     time.Second,
		OnFailure:  limit.FailAllow,
		Durability: limit.DurabilityNone,
	})
	if err != nil {
		panic("rules: the backstop for preflights is invalid: " + err.Error())
	}
	c.Rule().PerRequest = true
	return c
})

// matchPreflight is Match for a CORS preflight.
func (s *Table) matchPreflight(req *limit.Request, m *Matches) error {
	var err error
	if req.Limit != nil {
		err = s.matchCaller(req, m)
	} else {
		err = s.matchRules(req, s.dir.resolve(&m.Customer), m)
	}
	if err != nil {
		return err
	}
	isLimited := slices.ContainsFunc(m.Winners, isEnforced)
	m.keepForPreflight(customer.IsAnonymous(req))
	needsBackstop := isLimited && !slices.ContainsFunc(m.Winners, limitsAddress)
	isCounted := slices.ContainsFunc(m.Winners, isEnforced)
	if needsBackstop && usesAddressLimit(req, isCounted) && len(m.Winners) < limit.MaxLimits {
		m.addPreflightBackstop(address.KeyPrefix + req.IP.String())
	}
	return nil
}

func isEnforced(w Winner) bool { return !w.Rule.Shadow }

// limitsAddress reports whether w is an enforced rule by IP address, or a per-IP backstop.
func limitsAddress(w Winner) bool { return isEnforced(w) && (w.Rule.PerAddress || w.Rule.Quiet) }

// usesAddressLimit reports whether a preflight may count toward the built-in limit of its IP address. If the backstop is
// off, a preflight with a key skips that limit, provided that another rule counts it.
func usesAddressLimit(req *limit.Request, isCounted bool) bool {
	return req.IP.IsValid() && (req.Claimed || req.Key == "" || customer.IsAnonymous(req) || !isCounted)
}

// preflightCounting says how a rule counts a preflight.
type preflightCounting uint8

const (
	notCounted        preflightCounting = iota
	countedAsUsual                      // like any other request
	countedSeparately                   // by a counter that only preflights use
)

// countingOfSpec is countingOf for a limit that may be a quota. If preflights used up a quota that is not their own
// key's, browsers would be locked out for a day or more.
func countingOfSpec(spec limit.Spec, by []schema.Property, ofClient, anonymous bool) preflightCounting {
	if lengthOf(spec) >= quotaWindow && (anonymous || schema.IsAddressRule(by)) {
		return notCounted
	}
	return countingOf(by, ofClient, spec.Algorithm == limit.Concurrency, anonymous)
}

// countingOf returns how a rule counts a preflight that has all the properties in by. ofClient reports whether the
// counter belongs to a client's own rule.
func countingOf(by []schema.Property, ofClient, concurrency, anonymous bool) preflightCounting {
	byClient := ofClient || slices.ContainsFunc(by, isClient)
	byAddress := schema.IsAddressRule(by)
	switch {
	case anonymous && (byClient || byAddress):
		return notCounted // these numbers are for anonymous clients, and the browser may be a paying customer's
	case byAddress:
		return countedAsUsual
	case concurrency:
		return countedAsUsual // the preflight returns its slot, so it uses up nothing
	case byClient || slices.ContainsFunc(by, isAccountOrAttribute):
		return countedSeparately
	}
	return notCounted // the counter is shared, so one client could deny the preflights of all others
}

func isAccountOrAttribute(p schema.Property) bool {
	return p.Kind == schema.ByAccount || p.Kind == schema.ByAttribute
}

// preflightCounting returns how the winner counts a preflight.
func (w *Winner) preflightCounting(anonymous bool) preflightCounting {
	if w.Missing != "" {
		return notCounted // the real request may have the header that its preflight lacks
	}
	if w.Rule.Quiet { // a per-IP backstop
		return countingOfSpec(w.Rule.Spec, []schema.Property{addressProperty}, false, anonymous)
	}
	name := w.Counter.Cut()
	counting := countingOfSpec(w.Rule.Spec, propertiesOf(&name), name.IsOwn, anonymous)
	if counting == countedSeparately && (w.Hashed || w.Former) {
		return notCounted // one name is enough to bound preflights
	}
	return counting
}

// propertiesOf returns what a rule's counter counts by.
func propertiesOf(name *counter.Parts) (by []schema.Property) {
	for label := range name.Labels {
		p, _ := schema.ParseProperty(string(label)) // no problem: the rule was compiled
		by = append(by, p)
	}
	return by
}

// keepForPreflight replaces the winners of an ordinary request with those of a preflight.
func (m *Matches) keepForPreflight(anonymous bool) {
	kept := m.Winners[:0]
	for _, w := range m.Winners {
		counting := w.preflightCounting(anonymous)
		if counting == notCounted {
			continue
		}
		if counting == countedSeparately {
			w.Counter = m.keep(w.Counter.AppendPreflight(m.counterNames))
			w.Rule = PreflightRule(w.Rule)
		}
		kept = append(kept, w)
	}
	clear(m.Winners[len(kept):])
	m.Winners = kept
}

func (m *Matches) addPreflightBackstop(addressKey string) {
	backstop := preflightBackstop()
	name := append(m.counterNames, backstop.tier.stems[0]...)
	m.Winners = append(m.Winners, Winner{Rule: backstop.Rule(), Counter: m.keep(counter.AppendPart(name, addressKey))})
}

// PreflightRule returns the rule for the preflights of r. Each region counts preflights on its own, because other regions
// could not find the rule by the counter's name.
func PreflightRule(r *algorithm.Rule) *algorithm.Rule {
	if r.Scope != limit.ScopeGlobal {
		return r
	}
	spec := r.Spec
	spec.Scope = limit.ScopeRegion
	regional, _ := r.WithSpec(spec) // cannot fail: a region accepts every global rule
	return regional
}
