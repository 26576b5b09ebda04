package match

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Most changes of a large tier give a few rules other limits. The tier then keeps its plan, and the checks of its rules
// against each other still hold, so only those rules are read. Every other change, and every error, takes the full path.

// rulesPerEdit is how many rules a tier must have for each edited one. With fewer, reading all of them is as fast.
const rulesPerEdit = 4

// A ruleEdit is the change of the rule at one place in a tier.
type ruleEdit struct {
	index   int
	was, is []byte // bodies of a tier with only this rule
}

// ruleEdits compares a tier's canonical body with another body. It returns nil unless a few rules were changed in place.
func ruleEdits(from, to []byte) (edits []ruleEdit) {
	was, is := schema.SplitTier(from), schema.SplitTier(to)
	if len(was) != len(is) {
		return nil
	}
	for i := range was {
		if bytes.Equal(was[i], is[i]) {
			continue
		}
		if len(edits) == len(was)/rulesPerEdit {
			return nil
		}
		edits = append(edits, ruleEdit{index: i, was: schema.JoinTier(was[i]), is: schema.JoinTier(is[i])})
	}
	return edits
}

// isEditable reports whether a tier exists and has no warnings. Those have positions, which an edit would move.
func (e entity) isEditable() bool { return e.exists() && len(e.warnings) == 0 }

// A tierEditor changes one tier, which need not exist.
type tierEditor struct {
	name       schema.EntityName
	tier       entity
	ignoreCase bool
}

func (s *Table) tierEditor(name schema.EntityName) tierEditor {
	return tierEditor{name, s.tiers.byName[name.Name], s.ignoreCase}
}

// ReadTierChange returns the body that a PUT request gives a tier, like [schema.CanonicalTier]. If it has had to read
// all rules, it may also return them for [Editor.Put].
func (s *Table) ReadTierChange(tier string, request, current []byte) (body []byte, read *schema.Entity, err error) {
	name := schema.EntityName{Kind: schema.TierEntity, Name: tier}
	body = s.tierEditor(name).editedBody(request, current)
	if body != nil {
		return body, nil, nil
	}
	compiled, _ := s.Entity(name)
	read, err = schema.TierChange{
		Tier: tier, Request: request, Current: current,
		IsReadable: compiled != nil && bytes.Equal(compiled, current), IgnoreCase: s.ignoreCase,
	}.Read()
	if err != nil {
		return nil, nil, err
	}
	if len(read.Warnings) > 0 { // they must have the positions of the stored body, as on all other nodes
		return read.Body(), nil, nil
	}
	return read.Body(), read, nil
}

// editTier is like compileBody for the tier. It returns false unless body only gives a few rules other limits.
func (ed tierEditor) editTier(body []byte) (entity, bool) {
	tier := ed.tier
	if !tier.isEditable() {
		return entity{}, false
	}
	edits := ruleEdits(tier.template, body)
	if edits == nil || !schema.FitsTier(body) {
		return entity{}, false
	}
	tier.limits = slices.Clone(tier.limits)
	tier.origin = &origin{template: slices.Clone(body), stems: tier.stems, byAddress: slices.Clone(tier.byAddress)}
	for _, edit := range edits {
		alone, ok := ed.compileEdit(edit)
		if !ok {
			return entity{}, false
		}
		tier.limits[edit.index] = alone.limits[0]
		if alone.byAddress != nil {
			tier.byAddress[edit.index] = tier.byAddress[edit.index].withLimitOf(alone.byAddress[0])
		}
	}
	return tier, true
}

// compileEdit compiles the edited rule alone. It returns false if the edit can matter to the tier's other rules.
func (ed tierEditor) compileEdit(edit ruleEdit) (entity, bool) {
	was, _ := compileBody(ed.name, edit.was, ed.ignoreCase)
	is, _ := compileBody(ed.name, edit.is, ed.ignoreCase)
	if !was.exists() || !is.exists() || !bytes.Equal(is.template, edit.is) || len(is.warnings) > 0 {
		return entity{}, false
	}
	if !bytes.Equal(was.key(), is.key()) || len(was.byAddress) != len(is.byAddress) {
		return entity{}, false
	}
	before, after := &was.limits[0], &is.limits[0]
	sharesAsBefore := before.Algorithm == after.Algorithm && before.Scope == after.Scope && schema.SameWindows(before, after)
	return is, sharesAsBefore || is.rules[0].counterName() == ""
}

// withLimitOf returns a copy of l that has its own names, and the limit of other.
func (l *addressLimit) withLimitOf(other *addressLimit) *addressLimit {
	edited := *l
	edited.rule = other.rule
	edited.rule.Name = l.rule.Name
	return &edited
}

// editedBody returns the same body as [schema.CanonicalTier], or nil unless the request only gives one rule another limit.
func (ed tierEditor) editedBody(request, current []byte) []byte {
	merged := ed.mergeRule(request, current)
	if _, ok := ed.editTier(merged); ok || bytes.Equal(merged, current) {
		return merged
	}
	return nil
}

// mergeRule returns current with a single rule in the place of the one that it replaces, or nil.
func (ed tierEditor) mergeRule(body, current []byte) []byte {
	tier := ed.tier
	if !tier.isEditable() || !bytes.Equal(tier.template, current) {
		return nil
	}
	at, ok := tier.replacedBy(body)
	if !ok {
		return nil
	}
	all := schema.SplitTier(current)
	alone, _ := schema.CanonicalTier(ed.name.Name, body, schema.JoinTier(all[at]))
	merged := schema.SplitTier(alone)
	if len(merged) != 1 {
		return nil
	}
	all[at] = merged[0]
	return schema.JoinTier(all...)
}

// replacedBy returns the index of the only rule that has the name in a request, or else its pattern.
func (p *plan) replacedBy(body []byte) (index int, ok bool) {
	var sent struct {
		Name    string          `json:"name"`
		Pattern string          `json:"route_pattern"`
		Rules   json.RawMessage `json:"rules"`
	}
	if json.Unmarshal(body, &sent) != nil || sent.Rules != nil {
		return 0, false
	}
	found := 0
	for i, r := range p.rules {
		if r.name == sent.Name || sent.Name == "" && r.pattern == sent.Pattern {
			index = i
			found++
		}
	}
	return index, found == 1
}
