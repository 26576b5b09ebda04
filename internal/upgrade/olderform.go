package upgrade

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// The fields that are packed into white space; see blanks. These lists are frozen, because packed bodies are
// stored and hashed. A new field is written as ordinary JSON.
var (
	packedRuleFields   = []string{"counter", "always", "block_for", "starts"}
	packedClientFields = []string{"overrides", "billing_day"}
)

// The older form was defined with these values. They are copies, so that a change to the rule language cannot
// change the packed bytes.
const (
	maxPriority   = 1_000_000
	maxDimensions = 8
	defaultTier   = "default"

	byEveryoneJSON = `["everyone"]`
	byRouteJSON    = `["route"]`
)

// packedFieldMarks has a text for each packed field, which a canonical body that uses the field contains.
var packedFieldMarks = func() [][]byte {
	marks := [][]byte{[]byte(byEveryoneJSON)}
	for _, field := range slices.Concat(packedRuleFields, packedClientFields) {
		marks = append(marks, []byte(`"`+field+`":`))
	}
	return marks
}()

// jsonField is a member of a JSON object.
type jsonField struct {
	key   string
	value json.RawMessage
}

// jsonObject is a JSON object that keeps the order and the spelling of its values.
type jsonObject []jsonField

// UnmarshalJSON implements json.Unmarshaler.
func (o *jsonObject) UnmarshalJSON(data []byte) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	if first, err := dec.Token(); err != nil || first != json.Delim('{') {
		return err
	}
	for dec.More() {
		token, err := dec.Token()
		if err != nil {
			return err
		}
		var field jsonField
		field.key, _ = token.(string) // a key is always a string
		if err := dec.Decode(&field.value); err != nil {
			return err
		}
		*o = append(*o, field)
	}
	return nil
}

// MarshalJSON implements json.Marshaler.
func (o jsonObject) MarshalJSON() ([]byte, error) {
	members := make([][]byte, len(o))
	for i, f := range o {
		members[i] = slices.Concat(encode(f.key), []byte(":"), f.value)
	}
	return slices.Concat([]byte("{"), bytes.Join(members, []byte(",")), []byte("}")), nil
}

// get returns a value as JSON, or "".
func (o jsonObject) get(key string) string {
	for _, f := range o {
		if f.key == key {
			return string(f.value)
		}
	}
	return ""
}

// with returns a copy of the object in which the key has this value.
func (o jsonObject) with(key, value string) jsonObject {
	next := slices.Clone(o)
	for i := range next {
		if next[i].key == key {
			next[i].value = json.RawMessage(value)
			return next
		}
	}
	return append(next, jsonField{key, json.RawMessage(value)})
}

// without returns a copy of the object that lacks these keys.
func (o jsonObject) without(keys []string) jsonObject {
	return slices.DeleteFunc(slices.Clone(o), func(f jsonField) bool { return slices.Contains(keys, f.key) })
}

// encode returns v as compact JSON. Like a canonical body, the result does not escape <, > and &.
func encode(v any) []byte {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v) // cannot fail: v has only strings, numbers, booleans and decoded JSON
	return bytes.TrimSuffix(text.Bytes(), []byte("\n"))
}

// splitBody returns the fields and the rules of a tier or client. It returns false for other entities,
// and for a body that certainly has no new field. Then it does not allocate.
func splitBody(name schema.EntityName, body []byte) (jsonObject, []jsonObject, bool) {
	if name.Kind != tierKind && name.Kind != clientKind {
		return nil, nil, false
	}
	if !slices.ContainsFunc(packedFieldMarks, func(mark []byte) bool { return bytes.Contains(body, mark) }) {
		return nil, nil, false
	}
	var fields jsonObject
	var rules []jsonObject
	ok := json.Unmarshal(body, &fields) == nil && json.Unmarshal([]byte(fields.get("rules")), &rules) == nil
	return fields, rules, ok
}

// olderRules returns an entity's rules as version 0.2.0 is to read them, with nil for a rule that
// it must not have. The new fields are left out. But a rule with always: true or by: [everyone] should
// not replace a rule that it would leave alone here.
func olderRules(name schema.EntityName, rules []jsonObject) []jsonObject {
	older := make([]jsonObject, len(rules))
	for i, rule := range rules {
		plain := rule.without(packedRuleFields)
		switch {
		case rule.get("by") == byEveryoneJSON && rule.get("unlimited") != "" && name != (schema.EntityName{Kind: tierKind, Name: defaultTier}):
			older[i] = nil // it would lift the limits by route of the tiers that come later
		case rule.get("by") == byEveryoneJSON:
			older[i] = countedByPattern(plain, byRouteJSON, rules)
		case rule.get("always") != "":
			older[i] = olderAlways(name, plain, rules)
		default:
			older[i] = plain
		}
	}
	return older
}

// olderAlways returns what stands for a rule with always: true. Where it can, it keeps the rule's by,
// and so its counters.
func olderAlways(name schema.EntityName, rule jsonObject, all []jsonObject) jsonObject {
	if priority, found := topPriority(rule, all); found {
		return rule.with("priority", strconv.Itoa(priority)) // rules that tie all apply
	}
	yielding := rule.with("priority", strconv.Itoa(-maxPriority)) // it may still replace a tier's rule
	by := byOf(rule)
	isLast := name == (schema.EntityName{Kind: tierKind, Name: defaultTier}) && rule.get("route_pattern") == ""
	if isLast || slices.Contains(by, "route") || len(by) == maxDimensions {
		return yielding
	}
	if apart := countedByPattern(rule, string(encode(append(by, "route"))), all); apart != nil {
		return apart
	}
	return yielding
}

// topPriority returns the highest priority among the enforced rules without always: true that have
// the same dimension and pattern as rule.
func topPriority(rule jsonObject, all []jsonObject) (top int, found bool) {
	top = -maxPriority
	for _, other := range all {
		if competes(other, rule) && other.get("route_pattern") == rule.get("route_pattern") {
			priority, _ := strconv.Atoi(other.get("priority"))
			top = max(top, priority)
			found = true
		}
	}
	return top, found
}

// competes reports whether other is an enforced rule without always: true in the dimension of rule.
func competes(other, rule jsonObject) bool {
	if other.get("always") != "" || other.get("shadow") != "" {
		return false
	}
	return slices.Equal(slices.Sorted(slices.Values(byOf(other))), slices.Sorted(slices.Values(byOf(rule))))
}

// countedByPattern moves a rule to a dimension with "route". The route of a rule with a pattern is the
// pattern, so the rule counts as before. It returns nil if another rule has that dimension.
func countedByPattern(rule jsonObject, by string, all []jsonObject) jsonObject {
	rule = rule.with("by", by)
	if slices.ContainsFunc(all, func(other jsonObject) bool { return competes(other, rule) }) {
		return nil
	}
	if rule.get("route_pattern") == "" {
		return rule.with("route_pattern", `"*"`)
	}
	return rule
}

func byOf(rule jsonObject) (by []string) {
	_ = json.Unmarshal([]byte(rule.get("by")), &by) // cannot fail: the rule is canonical
	return by
}

// mayRewriteRules reports whether the older form of a canonical body may have rules with another dimension, pattern
// or priority. Otherwise the older form only lacks fields, so it is valid if the body is valid.
func mayRewriteRules(body []byte) bool {
	return bytes.Contains(body, []byte(`"always":`)) || bytes.Contains(body, []byte(byEveryoneJSON))
}
