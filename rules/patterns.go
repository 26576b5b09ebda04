package rules

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
)

// foreignPattern is a route_pattern in the syntax of another gateway. Older versions accepted such
// patterns, which then matched nothing. Nodes still have to start with such files and agree on
// them, so they read the pattern as it is meant, and warn. New ones are refused.
type foreignPattern struct {
	Problem
	effect string // for the warning: what becomes of the rule
}

func (m foreignPattern) warning() string {
	m.Source = "" // logs have one line for each warning
	return m.String() + "; " + m.effect
}

// readPatterns parses the patterns of all rules. Patterns in foreign syntax come last, so that
// they cannot conflict with valid ones.
func (ed *entityDraft) readPatterns() {
	patterns := route.NewGroup()
	ed.patterns = make([]route.Pattern, len(ed.rules))
	var last []int
	for i, d := range ed.rules {
		if d.pattern == "" {
			continue
		}
		if route.Translate(d.pattern) != nil {
			last = append(last, i)
			continue
		}
		p, problem := patterns.Add(d.pattern, d.where(d.at["route_pattern"], d.path))
		if problem != "" {
			d.refuse("route_pattern", "%s", problem)
		}
		ed.patterns[i] = p
	}
	for _, i := range last {
		ed.patterns[i] = ed.readForeign(ed.rules[i], patterns)
	}
	ed.dropUnreadable()
}

// readForeign parses a pattern in foreign syntax, and records the warning about it.
func (ed *entityDraft) readForeign(d *ruleDraft, patterns *route.Group) route.Pattern {
	at := d.at["route_pattern"]
	f := patterns.AddForeign(d.pattern, d.where(at, d.path))
	problem := d.problem(at, document.Join(d.path, "route_pattern"), "%.200q %s; write %s", d.pattern, f.Translation.Problem, f.Translation.Pattern)
	ed.foreignPatterns = append(ed.foreignPatterns, foreignPattern{problem, f.Effect})
	d.pattern = f.Stored
	return f.Pattern
}

// dropUnreadable removes the rules whose pattern no version can read.
func (ed *entityDraft) dropUnreadable() {
	for i := len(ed.rules) - 1; i >= 0; i-- {
		if ed.patterns[i].Kind == route.Dropped {
			ed.rules, ed.patterns = slices.Delete(ed.rules, i, i+1), slices.Delete(ed.patterns, i, i+1)
		}
	}
}

// warnOfMethodLists warns of patterns such as "GET|PURGE /x", in the rule and in its costs. It does not refuse
// them, because released versions accept them everywhere.
func (d *ruleDraft) warnOfMethodLists(p route.Pattern) {
	const warning = "%.200q matches no request; a pattern can have one method, or none to match all methods"
	if p.HasMethodList() && route.Translate(d.pattern) == nil { // a translation has its own warning
		d.warn(d.at["route_pattern"], document.Join(d.path, "route_pattern"), warning, d.pattern)
	}
	for _, c := range d.costs {
		if c.pattern.HasMethodList() {
			d.warn(c.at, document.Join(d.path, "costs"), warning, c.text)
		}
	}
}

// Check rejects what Parse accepts only for compatibility with older files: patterns in the syntax of
// other gateways, and entries for IP addresses that never apply. It checks the named entities, or all
// entities if names is empty. The error is an *[Error].
func (s *Set) Check(names ...EntityName) error {
	var problems []Problem
	for name, e := range s.entities() {
		if len(names) == 0 || slices.Contains(names, name) {
			problems = append(problems, e.problems()...)
		}
	}
	if problems = append(problems, s.unusedProblems(names)...); len(problems) > 0 {
		return newError(problems)
	}
	return nil
}

func (o *origin) problems() (all []Problem) {
	for _, m := range o.foreignPatterns {
		all = append(all, m.Problem)
	}
	return all
}
