package schema

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
)

// A TierChange is a PUT request for a tier.
type TierChange struct {
	Tier    string
	Request []byte // all rules of the tier, or a single rule that is merged into Current
	Current []byte // the tier's existing body, or nil

	IsReadable bool // Current is known to have no problems
	IgnoreCase bool // see [ReadBody]
}

// CanonicalTier returns the canonical body of a tier after a [TierChange]. The error is an *[Error].
func CanonicalTier(tier string, body, current []byte) (canonical []byte, err error) {
	e, err := TierChange{Tier: tier, Request: body, Current: current}.Read()
	if err != nil {
		return nil, err
	}
	return e.Body(), nil
}

// Read returns the tier after the change. Its warnings have the positions of the request. The error is an *[Error].
func (c TierChange) Read() (*Entity, error) {
	name := EntityName{Kind: TierEntity, Name: c.Tier}
	r := &reader{file: Label(name), json: true}
	v := r.parseBody(name, c.Request)
	if len(r.problems) > 0 {
		return nil, NewError(r.problems)
	}
	ed := &entityDraft{Entity: Entity{Name: name}, ignoreCase: c.IgnoreCase}
	one := v.Kind == document.Mapping && v.Member("rules") == nil && len(v.Members) > 0
	if one {
		r.readSingleRule(ed, v, c)
	} else {
		r.readEntity(ed, v)
	}
	if !r.finish(ed) {
		return nil, r.err()
	}
	problems := ed.foreignProblems()
	if one { // the tier's other rules are not part of the request
		problems = slices.DeleteFunc(problems, func(p Problem) bool { return strings.HasPrefix(p.Field, "rules[") })
	}
	if len(problems) > 0 {
		return nil, NewError(problems)
	}
	return &ed.Entity, nil
}

// readSingleRule reads a single rule, to be set among the tier's existing rules.
func (r *reader) readSingleRule(ed *entityDraft, one *document.Value, c TierChange) {
	items, ok := r.currentRules(ed.Name, c)
	if !ok {
		r.report(one.At, "", "is a single rule, but this version cannot read the tier's existing rules, which a newer version may have written; "+
			"replace the whole tier with {\"rules\":[…]}, or use a node of the newer version")
		return
	}
	one.Members = slices.DeleteFunc(one.Members, func(m document.Member) bool {
		f, known := r.fieldOf(m.Key)
		return known && f.isLeftOut(m.Value)
	})
	if one.Member("name") == nil && !r.nameByPattern(one, items) {
		return
	}
	at := slices.IndexFunc(items, func(item *document.Value) bool { return sameText(item, one, "name") })
	if at < 0 {
		at, items = len(items), append(items, nil)
	}
	items[at] = one
	r.readRules(ed, items, func(i int) string {
		if i == at {
			return ""
		}
		return indexed("rules")(i)
	})
}

// nameByPattern names a rule that came without a name. It gets the name of the rule that has its
// route_pattern already, and so replaces it: as a new rule it would apply beside the old
// one, whose limit could then not be raised. With its name the rule also keeps its counters.
func (r *reader) nameByPattern(one *document.Value, items []*document.Value) (ok bool) {
	pattern := one.Member("route_pattern")
	if pattern == nil || pattern.Kind != document.Text {
		return true // readRules reports the missing name
	}
	var same []*document.Value
	for _, item := range items {
		if samePattern(item, pattern.Text) {
			same = append(same, item)
		}
	}
	own := slices.IndexFunc(same, func(item *document.Value) bool { return item.Member("name").Text == pattern.Text })
	problem := asciiNameProblem(pattern.Text)
	switch {
	case own >= 0:
		inherit(one, same[own])
	case len(same) == 1:
		inherit(one, same[0])
	case len(same) > 1:
		r.report(one.At, "name", "is missing, and several rules have this route_pattern: %s; give the name of the rule to change, or a new name to add a rule", namesOf(same))
		return false
	case problem != "":
		r.report(one.At, "name", "is missing, and the route_pattern cannot be used as the name because it %s", problem)
		return false
	default:
		one.Members = append(one.Members, document.Member{Key: "name", At: pattern.At, Value: pattern})
	}
	return true
}

// namesOf lists the names of rules for an error.
func namesOf(rules []*document.Value) string {
	var names []string
	for _, v := range rules[:min(len(rules), MaxTies)] {
		names = append(names, strconv.Quote(v.Member("name").Text))
	}
	return strings.Join(names, ", ")
}

// inherit adds to a rule without a name the fields that it keeps from the rule that it replaces.
func inherit(v, old *document.Value) {
	scratch := &reader{json: true} // the problems are reported when the complete rule is read
	next := &scratch.readRule(v, "").Rule
	for _, f := range ruleFields {
		was := old.Member(f.name)
		if was == nil || v.Member(f.name) != nil || !f.isInheritedBy(next) {
			continue
		}
		kept := *was
		kept.At = v.At
		v.Members = append(v.Members, document.Member{Key: f.name, At: v.At, Value: &kept})
	}
}

// currentRules returns the tier's existing rules. ok is false if this version cannot read them.
func (r *reader) currentRules(name EntityName, c TierChange) (items []*document.Value, ok bool) {
	if c.Current == nil {
		return nil, true
	}
	if !c.IsReadable {
		if _, problems := ReadBody(name, c.Current, false); len(problems) > 0 {
			return nil, false
		}
	}
	return r.parseJSON(c.Current, document.MaxEntityValues).Member("rules").Items, true
}

// samePattern reports whether the rule has the pattern, perhaps in the syntax of another gateway.
func samePattern(v *document.Value, pattern string) bool {
	p := v.Member("route_pattern")
	if p == nil || p.Kind != document.Text {
		return false
	}
	f := route.Translate(p.Text)
	return p.Text == pattern || f != nil && f.Exact && f.Pattern == pattern
}

// sameText reports whether both values have the same text in a field.
func sameText(v, other *document.Value, field string) bool {
	a, b := v.Member(field), other.Member(field)
	return a != nil && b != nil && a.Kind == document.Text && b.Kind == document.Text && a.Text == b.Text
}
