package match

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/route"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// costTable is the compiled form of a rule's costs. It is immutable.
type costTable struct {
	paths    route.Tree[algorithm.Weight]
	byName   map[string]algorithm.Weight
	anyRoute algorithm.Weight
	hasPaths bool     // see route.SelectsPaths
	key      string   // equal for equal costs
	patterns []string // as written, sorted
}

// compileCosts returns nil for a rule without costs.
func compileCosts(costs []schema.RouteCost) *costTable {
	if len(costs) == 0 {
		return nil
	}
	t := &costTable{byName: map[string]algorithm.Weight{}}
	weights := make(map[string]algorithm.Weight, len(costs))
	for _, c := range costs {
		weights[c.Text] = c.Weight
		t.patterns = append(t.patterns, c.Text)
		switch c.Pattern.Kind {
		case route.AnyRoute:
			t.anyRoute = c.Weight
		case route.RouteName:
			t.byName[c.Text] = c.Weight
		default:
			t.paths.Insert(c.Pattern, c.Weight, route.Limits)
			t.hasPaths = t.hasPaths || route.SelectsPaths(c.Text)
		}
	}
	slices.Sort(t.patterns)
	t.key = string(schema.Encode(weights))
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
func (t *costTable) weightOf(rt *route.Route) (weight algorithm.Weight) {
	if rt.HTTP {
		t.paths.Match(rt, func(weights []algorithm.Weight) bool {
			for _, w := range weights { // several if patterns differ only in case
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
