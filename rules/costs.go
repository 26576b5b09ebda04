package rules

import (
	"fmt"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/limit"
)

// maxRouteCosts is how many patterns the costs of one rule can have.
const maxRouteCosts = 1_000

const costsExample = `{"POST /v1/export": 10}`

// routeCost is an entry of a rule's costs.
type routeCost struct {
	text    string // the pattern as written
	pattern route.Pattern
	weight  limit.Weight
	at      document.Position
}

func (d *ruleDraft) setCosts(field string, n *document.Value) {
	path := document.Join(d.path, field)
	members, _ := d.entries(n, path, costsExample)
	patterns := route.NewPatternSet()
	for _, m := range d.atMost(members, maxRouteCosts, path) {
		entryPath := document.Join(path, m.Key)
		d.costs = append(d.costs, routeCost{
			text:    m.Key,
			pattern: d.readCostPattern(m, entryPath, patterns),
			weight:  d.readWeight(m.Value, entryPath),
			at:      m.At,
		})
	}
}

func (r *reader) readCostPattern(m document.Member, path string, others *route.PatternSet) route.Pattern {
	if m.Key == "" {
		r.report(m.At, path, "has an empty pattern; %s", route.Syntax)
		return route.Pattern{}
	}
	if foreign := route.Translate(m.Key); foreign != nil {
		r.report(m.At, path, "%.200q %s; write %s", m.Key, foreign.Problem, foreign.Pattern)
		return route.Pattern{}
	}
	p, problem := others.Add(m.Key, r.where(m.At, path))
	if problem != "" {
		r.report(m.At, path, "%s", problem)
	}
	return p
}

func (r *reader) readWeight(v *document.Value, path string) limit.Weight {
	cost, ok := r.integer(v, path)
	if ok && (cost < 1 || cost > int64(limit.MaxWeight)) {
		r.report(v.At, path, "is %d; it must be from 1 to %d; for a free route, use exempt or a rule with unlimited: true", cost, limit.MaxWeight)
		return 0
	}
	return limit.Weight(cost)
}

// warnOfHighCosts warns of routes on which the rule denies every request.
func (d *ruleDraft) warnOfHighCosts() {
	for _, c := range d.costs {
		if most := d.rule.Capacity(); most > 0 && int64(c.weight) > most {
			path := document.Join(document.Join(d.path, "costs"), c.text)
			d.warn(c.at, path, "is %d, but the rule allows at most %d at once, so it denies every request for this route", c.weight, most)
		}
	}
}

// renderCosts returns the costs as the canonical body has them, or nil.
func (d *ruleDraft) renderCosts() map[string]limit.Weight {
	if len(d.costs) == 0 {
		return nil
	}
	costs := make(map[string]limit.Weight, len(d.costs))
	for _, c := range d.costs {
		costs[c.text] = c.weight
	}
	return costs
}

// costTable is the compiled form of a rule's costs. It is immutable.
type costTable struct {
	paths    route.Tree[limit.Weight]
	byName   map[string]limit.Weight
	anyRoute limit.Weight
	key      string // equal for equal costs
}

// compileCosts returns nil for a rule without costs.
func (d *ruleDraft) compileCosts(ignoreCase bool) *costTable {
	if len(d.costs) == 0 {
		return nil
	}
	t := &costTable{byName: map[string]limit.Weight{}, key: string(encode(d.renderCosts()))}
	for _, c := range d.costs {
		switch {
		case c.pattern.Kind == route.AnyRoute:
			t.anyRoute = c.weight
		case c.pattern.Kind == route.RouteName:
			t.byName[c.text] = c.weight
		case ignoreCase:
			t.paths.Insert(c.pattern.ToLower(), c.weight)
		default:
			t.paths.Insert(c.pattern, c.weight)
		}
	}
	return t
}

// costsKey returns the same text for rules with equal costs.
func (r *rule) costsKey() string {
	if r.costs == nil {
		return ""
	}
	return r.costs.key
}

// weightOf returns the cost of the most specific pattern that matches the route's current reading, or 0.
func (t *costTable) weightOf(rt *route.Route) (weight limit.Weight) {
	if rt.HTTP {
		t.paths.Match(rt, func(weights []limit.Weight) bool {
			for _, w := range weights { // several if patterns differ only in case, and case is ignored
				weight = max(weight, w)
			}
			return weight > 0
		})
	} else {
		weight = t.byName[rt.Path]
	}
	if weight == 0 {
		return t.anyRoute
	}
	return weight
}

// weigh records in c what the route's current reading costs under a rule that applies.
func (x *explainer) weigh(c *Consideration, r *rule) {
	if !c.Applies || r.costs == nil {
		return
	}
	if weight := r.costs.weightOf(x.q.parsedRoute()); weight > 1 {
		c.Cost = int64(weight)
		c.Outcome += fmt.Sprintf("; the route costs %d", weight)
	}
}
