package schema

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
)

// ForeignPattern is a route_pattern in the syntax of another gateway. Older versions accepted such
// patterns, which then matched nothing. Nodes still have to start with such files and agree on
// them, so they read the pattern as it is meant, and warn. New ones are refused.
type ForeignPattern struct {
	Problem
	effect string // for the warning: what becomes of the rule
}

// Warning describes the pattern and what becomes of its rule.
func (m ForeignPattern) Warning() string {
	m.Source = "" // logs have one line for each warning
	return m.String() + "; " + m.effect
}

// readPatterns parses the patterns of all rules. Patterns in foreign syntax come last, so that
// they cannot conflict with valid ones.
func (ed *entityDraft) readPatterns() {
	patterns := route.NewGroup()
	var last []*ruleDraft
	for _, d := range ed.rules {
		if d.RoutePattern == "" {
			continue
		}
		if route.Translate(d.RoutePattern) != nil {
			last = append(last, d)
			continue
		}
		p, problem := patterns.Add(d.RoutePattern, d.where(d.at["route_pattern"], d.path))
		if problem != "" {
			d.refuse("route_pattern", "%s", problem)
		}
		d.Pattern = p
	}
	for _, d := range last {
		d.Pattern = ed.readForeign(d, patterns)
	}
	// No version can read the pattern of a dropped rule.
	ed.rules = slices.DeleteFunc(ed.rules, func(d *ruleDraft) bool { return d.Pattern.Kind == route.Dropped })
}

// readForeign parses a pattern in foreign syntax, and records the warning about it.
func (ed *entityDraft) readForeign(d *ruleDraft, patterns *route.Group) route.Pattern {
	at := d.at["route_pattern"]
	f := patterns.AddForeign(d.RoutePattern, d.where(at, d.path))
	problem := d.problem(at, document.Join(d.path, "route_pattern"), "%.200q %s; write %s", d.RoutePattern, f.Translation.Problem, f.Translation.Advice())
	ed.ForeignPatterns = append(ed.ForeignPatterns, ForeignPattern{problem, f.Effect})
	d.RoutePattern = f.Stored
	return f.Pattern
}

// warnOfPatterns warns of valid patterns that are probably mistakes, in the rule and in its costs.
func (d *ruleDraft) warnOfPatterns() {
	if warning := route.Warning(d.RoutePattern); warning != "" {
		d.warn(d.at["route_pattern"], document.Join(d.path, "route_pattern"), "%s", warning)
	}
	for _, c := range d.Costs {
		if warning := route.Warning(c.Text); warning != "" {
			d.warn(c.at, document.Join(d.path, "costs"), "%s", warning)
		}
	}
}

// maxRouteCosts is how many patterns the costs of one rule can have.
const maxRouteCosts = 1_000

const costsExample = `{"POST /v1/export": 10}`

// RouteCost is an entry of a rule's costs.
type RouteCost struct {
	Text    string // the pattern as written
	Pattern route.Pattern
	Weight  algorithm.Weight
	at      document.Position
}

func (d *ruleDraft) setCosts(field string, n *document.Value) {
	path := document.Join(d.path, field)
	members, _ := d.entries(n, path, costsExample)
	patterns := route.NewPatternSet()
	for _, m := range d.atMost(members, maxRouteCosts, path) {
		entryPath := document.Join(path, m.Key)
		d.Costs = append(d.Costs, RouteCost{
			Text:    m.Key,
			Pattern: d.readCostPattern(m, entryPath, patterns),
			Weight:  d.readWeight(m.Value, entryPath),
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
		r.report(m.At, path, "%.200q %s; write %s", m.Key, foreign.Problem, foreign.Advice())
		return route.Pattern{}
	}
	p, problem := others.Add(m.Key, r.where(m.At, path))
	if problem != "" {
		r.report(m.At, path, "%s", problem)
	}
	return p
}

func (r *reader) readWeight(v *document.Value, path string) algorithm.Weight {
	cost, ok := r.integer(v, path)
	if ok && (cost < 1 || cost > int64(algorithm.MaxWeight)) {
		r.report(v.At, path, "is %d; it must be from 1 to %d; for a free route, use exempt or a rule with unlimited: true", cost, algorithm.MaxWeight)
		return 0
	}
	return algorithm.Weight(cost)
}

// warnOfHighCosts warns of routes on which the rule denies every request.
func (d *ruleDraft) warnOfHighCosts() {
	for _, c := range d.Costs {
		if most := d.Limit.Capacity(); most > 0 && int64(c.Weight) > most {
			path := document.Join(document.Join(d.path, "costs"), c.Text)
			d.warn(c.at, path, "is %d, but the rule allows at most %d at once, so it denies every request for this route", c.Weight, most)
		}
	}
}

// writeCosts returns the costs as the canonical body has them, or nil.
func writeCosts(r *Rule) any {
	if len(r.Costs) == 0 {
		return nil
	}
	costs := make(map[string]algorithm.Weight, len(r.Costs))
	for _, c := range r.Costs {
		costs[c.Text] = c.Weight
	}
	return costs
}
