package match

import (
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// rulePartOf returns the [counter.RulePart] of a rule.
func rulePartOf(rule string, algorithm limit.Algorithm, suffix string, by []schema.Property) string {
	return counter.RulePart(rule, algorithm, suffix, labelsOf(by))
}

func labelsOf(by []schema.Property) []string {
	return each.Map(by, func(p schema.Property) string { return p.Label })
}

// nameSuffix returns what follows the algorithm in the names of a rule's counters, or of those of its backstop.
func nameSuffix(of schema.EntityName, d *schema.Rule, spec *limit.Spec) (suffix string) {
	if of.Kind == schema.TierEntity && of.Name == counter.CallerTier {
		suffix = counter.Period(d.Name, spec)
	}
	if d.Shadow {
		suffix += counter.DryRun
	}
	return suffix
}

// addWinner adds a rule of the entity to the winners, unless it is unlimited, with the counter's
// name or the property that the request lacks.
func (q *search) addWinner(e *entity, r *rule) {
	if r.unlimited {
		return
	}
	q.m.Winners = append(q.m.Winners, Winner{})
	w := &q.m.Winners[len(q.m.Winners)-1] // in place: copying a Winner costs as much as naming its counter
	w.Rule = &e.limits[r.index]
	if r.costs != nil {
		w.Weight = r.costs.weightOf(q.parsedRoute())
	}
	if q.req.Claimed && e.byAddress != nil {
		w.byAddress = e.byAddress[r.index]
	}
	if r.denyMissing && !r.onlyByClient { // a valid request has a key
		w.Missing = q.firstMissing(r)
		if w.Missing != "" {
			w.ofAccount = r.ofAccount
			return
		}
	}
	name := appendStem(q, q.m.counterNames, e.stemOf(r))
	if r.onlyByClient {
		name = q.appendClient(name)
	} else {
		w.ofAccount = r.ofAccount
		for i := range r.by {
			name = q.appendValue(name, r, &r.by[i])
		}
	}
	w.Counter = q.m.keep(name)
}

// stemOf returns the stem of a rule's counters; see [counter.Stem].
func (e *entity) stemOf(r *rule) string {
	if e.client {
		return r.ownStem
	}
	return e.stems[r.index]
}

// appendStem appends the name of one of the request's counters up to the values.
func appendStem[S string | []byte](q *search, dst []byte, stem S) []byte {
	if q.name != nil {
		return counter.AppendStem(dst, stem, q.name)
	}
	return counter.AppendStem(dst, stem, q.req.Key)
}

// appendClient appends the name by which the request's client is counted.
func (q *search) appendClient(dst []byte) []byte {
	if q.name != nil {
		return counter.AppendPart(dst, q.name)
	}
	return counter.AppendPart(dst, q.req.Key)
}

// stemsOf returns the stem of each rule of a tier, and nil for a client. Clients share their plans and their stems.
func stemsOf(name schema.EntityName, rules []*rule) []string {
	if name.Kind == schema.ClientEntity {
		return nil
	}
	return each.Map(rules, func(r *rule) string { return r.stemIn(name.Name) })
}

// stemIn returns the stem that the rule has in a tier, or as a client's own rule if the tier is "".
func (r *rule) stemIn(tier string) string {
	if r.shared != nil {
		return r.shared.Stem
	}
	return counter.Stem(tier, r.rulePart)
}

// firstMissing returns the first property that the rule counts by and the request lacks.
func (q *search) firstMissing(r *rule) string {
	if r.onlyByClient {
		return "" // Validate makes sure that there is a key
	}
	for i := range r.by {
		if d := &r.by[i]; !q.has(r, d) {
			return d.Label
		}
	}
	return ""
}

// has reports whether the request has the property. An empty value counts as one.
// Requests without it have no counter: in a shared one, strangers would use up each
// other's budget.
func (q *search) has(r *rule, d *schema.Property) bool {
	switch d.Kind {
	case schema.ByClient:
		return q.req.Key != ""
	case schema.ByIP:
		return q.req.IP.IsValid()
	case schema.ByRoute:
		return r.pattern != "" || q.req.Route != ""
	case schema.ByEveryone:
		return true
	case schema.ByAccount:
		return q.account != ""
	}
	_, ok := q.req.Attributes[d.Attribute]
	return ok
}

// appendValue appends the request's value of a property.
func (q *search) appendValue(dst []byte, r *rule, d *schema.Property) []byte {
	switch d.Kind {
	case schema.ByClient:
		return q.appendClient(dst)
	case schema.ByIP:
		return counter.AppendAddr(dst, q.req.IP)
	case schema.ByRoute:
		if r.pattern != "" {
			return counter.AppendPart(dst, r.pattern)
		}
		if q.m.sampling {
			return counter.AppendPart(dst, sampledRoute)
		}
		rt := q.parsedRoute() // a client must not get a fresh counter for each way to write the same path
		return counter.AppendRoute(dst, rt.Method, rt.CounterPath)
	case schema.ByEveryone:
		return counter.AppendPart(dst, d.Label)
	case schema.ByAccount:
		return counter.AppendPart(dst, q.account)
	}
	return counter.AppendPart(dst, q.req.Attributes[d.Attribute])
}
