package rules

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/route"
)

// label returns the entity's name for messages, which stay on one line.
func (n EntityName) label() string {
	if strings.ContainsFunc(n.Name, func(c rune) bool { return !strconv.IsPrint(c) }) {
		return string(n.Kind) + "/" + strconv.Quote(n.Name)
	}
	return n.String()
}

// ParseTierBody parses the body of a PUT request for a tier, and returns the tier's new body in
// canonical form. The request contains either all rules of the tier, {"rules":[…]}, or a single rule.
// A single rule is merged into current, the tier's existing body, which is nil for a new tier:
//
//   - A rule with a name replaces the rule with that name, or is added at the end.
//   - A rule without a name sets the limit for its route_pattern. It replaces the rule with
//     that pattern, and keeps that rule's name and any fields that the request omits. If no
//     rule has the pattern, the rule is added and named after the pattern. If several rules
//     have it, the rule named after the pattern is replaced; without such a rule, the error
//     lists the candidates.
//
// A route_pattern in another gateway's syntax is rejected, and the error shows how to write it. A
// single rule is also rejected if this version cannot read current, which a newer version may have
// written, because the other rules would be lost. The error is an *[Error].
func ParseTierBody(tier string, body, current []byte) (canonical []byte, err error) {
	name := EntityName{TierEntity, tier}
	r := &reader{file: name.label(), json: true}
	v := r.parseBody(name, body)
	if len(r.problems) > 0 {
		return nil, newError(r.problems)
	}
	ed, one := &entityDraft{name: name}, v.Kind == document.Mapping && v.Member("rules") == nil && len(v.Members) > 0
	if one {
		r.readSingleRule(ed, v, current)
	} else {
		r.readEntity(ed, v)
	}
	e, problems := r.finish(ed)
	if len(problems) == 0 {
		problems = e.problems()
		if one { // the tier's other rules are not part of the request
			problems = slices.DeleteFunc(problems, func(p Problem) bool { return strings.HasPrefix(p.Field, "rules[") })
		}
	}
	return canonicalBody(e, problems)
}

// ParseClientBody reads the body of a PUT request for a client, {"tier":…,"rules":[…]}, and
// returns it in canonical form. It does not check whether the tier exists; [Set.With] does.
// The error is an *[Error].
func ParseClientBody(id string, body []byte) (canonical []byte, err error) {
	e, problems := compileBody(EntityName{ClientEntity, id}, body, false)
	if len(problems) == 0 {
		problems = e.problems()
	}
	return canonicalBody(e, problems)
}

func canonicalBody(e entity, problems []Problem) (canonical []byte, err error) {
	if len(problems) > 0 {
		return nil, newError(problems)
	}
	return e.body(), nil
}

// compileBody compiles the body of a tier or client. See Set.IgnoringPathCase for ignoreCase.
func compileBody(name EntityName, body []byte, ignoreCase bool) (entity, []Problem) {
	r := &reader{file: name.label(), json: true}
	ed := &entityDraft{name: name, ignoreCase: ignoreCase}
	if v := r.parseBody(name, body); v != nil {
		r.readEntity(ed, v)
	}
	return r.finish(ed)
}

// parseBody parses a body, after checking its size and the entity's name.
func (r *reader) parseBody(name EntityName, body []byte) *document.Value {
	switch problem := name.problem(); {
	case problem != "":
		r.report(document.Position{}, "", "the name of the %s %s", name.Kind, problem)
		return nil
	case len(body) > name.maxBytes():
		r.report(document.Position{}, "", "is %d bytes long; at most %d are allowed", len(body), name.maxBytes())
		return nil
	}
	return r.parseJSON(body, maxValuesOf(name.Kind))
}

// finish compiles the draft if there are no problems.
func (r *reader) finish(ed *entityDraft) (entity, []Problem) {
	if len(r.problems) > 0 {
		return entity{}, r.problems
	}
	e := r.compile(ed)
	r.checkBodySize(ed, e.body())
	return e, r.problems
}

// checkBodySize limits the size of a body, which is replicated as a whole.
func (r *reader) checkBodySize(ed *entityDraft, body []byte) {
	if len(body) > ed.name.maxBytes() {
		r.report(ed.at, ed.path, "is %d bytes long as JSON; at most %d are allowed", len(body), ed.name.maxBytes())
		return
	}
	if err := document.CheckJSONSize(body, maxValuesOf(ed.name.Kind)); err != nil { // other nodes could not read it
		r.report(ed.at, ed.path, "is too large once its defaults are filled in: it %s", document.AsError(err).Text)
	}
}

func (r *reader) readEntity(ed *entityDraft, v *document.Value) {
	switch ed.name.Kind {
	case ClientEntity:
		r.readClient(ed, v)
	case AccountEntity:
		r.readAccount(ed, v)
	case DomainEntity:
		r.readDomain(ed, v)
	case RegionsEntity:
		r.readRegions(ed, v)
	case BlockedEntity, ExemptEntity:
		r.readStoredListEntry(ed, v)
	default:
		r.readTier(ed, v)
	}
}

func (r *reader) readTier(ed *entityDraft, v *document.Value) {
	const example = `{"rules":[…]}`
	fields, ok := r.entries(v, "", example)
	if ok && len(fields) == 0 {
		r.report(v.At, "rules", "is missing; a tier is %s", example)
	}
	for _, f := range fields {
		if f.Key != "rules" {
			r.reportUnknown(f, "", "a tier has only the field rules")
			continue
		}
		items, _ := r.items(f.Value, f.Key, `[{"name":"global","algorithm":"token_bucket","limit":100,"window":"60s"}]`)
		r.readRules(ed, items, indexed(f.Key))
	}
}

// readSingleRule reads a single rule, to be set among the rules of current.
func (r *reader) readSingleRule(ed *entityDraft, one *document.Value, current []byte) {
	items, ok := r.rulesOf(ed.name, current)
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
	problem := nameProblem(pattern.Text)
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

// The fields that a rule without a name inherits from the rule that it replaces. The limit
// itself is not inherited: an old burst with a new limit would be one that nobody wrote.
var (
	inheritedFields      = []string{"name", "by", "priority"}
	inheritedLimitFields = []string{"counter", "always", "costs", "block_for", "on_missing", "on_failure", "durability", "scope", "retry_jitter"} // for rules that count
)

// inherit adds the inherited fields that v does not have.
func inherit(v, old *document.Value) {
	fields := inheritedFields
	if !isUnlimited(v) {
		fields = slices.Concat(fields, inheritedLimitFields)
	}
	for _, f := range fields {
		if was := old.Member(f); was != nil && v.Member(f) == nil {
			kept := *was
			kept.At = v.At
			v.Members = append(v.Members, document.Member{Key: f, At: v.At, Value: &kept})
		}
	}
}

func isUnlimited(v *document.Value) bool {
	u := v.Member("unlimited")
	if u == nil {
		return false
	}
	is, _ := u.AsBool()
	return is
}

// rulesOf returns the rules in a tier's body. ok is false if this version cannot read it.
func (r *reader) rulesOf(name EntityName, body []byte) (items []*document.Value, ok bool) {
	if body == nil {
		return nil, true
	}
	if _, problems := compileBody(name, body, false); len(problems) > 0 {
		return nil, false
	}
	return r.parseJSON(body, document.MaxEntityValues).Member("rules").Items, true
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
