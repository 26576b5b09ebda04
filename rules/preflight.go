package rules

import (
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// A browser sends a CORS preflight without the client's key, and drops the real request if the preflight is
// denied. If preflights used the anonymous quota, that quota would limit every paying customer too. Anybody
// can forge a preflight, however, so it still counts toward the limits of its IP address.

// preflightBackstop returns the limit for a preflight that skips all of its enforced rules.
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
func (s *Set) matchPreflight(req *limit.Request, m *Matches) error {
	var err error
	if req.Limit != nil {
		err = s.matchCaller(req, m)
	} else {
		err = s.matchRules(req, m)
	}
	if err != nil {
		return err
	}
	wasLimited := slices.ContainsFunc(m.Winners, isEnforced)
	m.Winners = slices.DeleteFunc(m.Winners, skipsPreflights)
	if wasLimited && req.IP.IsValid() && !slices.ContainsFunc(m.Winners, isEnforced) {
		m.addPreflightBackstop(address.KeyPrefix + req.IP.String())
	}
	return nil
}

func isEnforced(w Winner) bool { return !w.Rule.Shadow }

func skipsPreflights(w Winner) bool { return !w.Rule.PerAddress && !w.Rule.Quiet }

func (m *Matches) addPreflightBackstop(addressKey string) {
	backstop := preflightBackstop()
	start := len(m.counterNames)
	m.counterNames = append(m.counterNames, backstop.tier.counterPrefixes[0]...)
	m.counterNames = appendPart(m.counterNames, addressKey)
	m.Winners = append(m.Winners, Winner{Rule: backstop.Rule(), Counter: slices.Clip(m.counterNames[start:])})
}

// skipForPreflight marks the rules that do not count a preflight.
func (x *Explanation) skipForPreflight() {
	for i := range x.Rules {
		c := &x.Rules[i]
		if c.Applies && !schema.IsAddressRule(propertiesOf(c.By)) {
			c.Applies = false
			c.Cost = 0
			c.Outcome = "skipped: the request is a CORS preflight"
		}
	}
}

func propertiesOf(labels []string) []schema.Property {
	by := make([]schema.Property, len(labels))
	for i, label := range labels {
		by[i], _ = schema.ParseProperty(label) // the labels come from a compiled rule
	}
	return by
}
