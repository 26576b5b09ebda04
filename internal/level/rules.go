package level

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// The tables in this file record the level that each part of the rules needs. A node drops a whole tier or client
// that has a field which it does not know, so a cluster refuses to store such a field until all members know it.
// Tests in package rules fail if a field is missing here.
//
// A new part that the tables cannot express, such as a field inside overrides, needs its own code in [Downgrade] until
// [Minimum] reaches its level.

// kinds has the kinds of entities.
var kinds = map[string]uint8{
	"tier": Original, "client": Original, "domain": Original, "regions": Original,
	"blocked": Refunds, "exempt": Refunds,
	"account": Accounts,
}

// entityFields has the fields of tiers, clients and list entries.
var entityFields = map[string]uint8{
	"tier": Original, "rules": Original, "secret": Original,
	"overrides": Refunds, "billing_day": Refunds, "ip": Refunds, "client": Refunds, "route": Refunds, "until": Refunds,
	"account": Accounts,
	"reason":  ListReasons,
}

// ruleFields has the fields of a rule.
var ruleFields = map[string]uint8{
	"name": Original, "route_pattern": Original, "by": Original, "algorithm": Original, "limit": Original,
	"window": Original, "timezone": Original, "burst": Original, "delay": Original, "count": Original,
	"estimate": Original, "on_failure": Original, "durability": Original, "scope": Original, "on_missing": Original,
	"retry_jitter": Original, "priority": Original, "unlimited": Original, "shadow": Original,
	"counter": Refunds, "always": Refunds, "block_for": Refunds, "starts": Refunds,
	"costs": RouteCosts,
}

// ruleValue is a field of a rule with one value, in canonical JSON.
type ruleValue struct{ field, value string }

// ruleValues has the values that are newer than their field. For `durability: async`, see package packed instead.
var ruleValues = map[ruleValue]uint8{
	{"by", `["everyone"]`}: Refunds,
}

// Kinds returns the kinds of entities that have a level, sorted.
func Kinds() []string { return slices.Sorted(maps.Keys(kinds)) }

// EntityFields returns the fields of tiers, clients and list entries that have a level, sorted.
func EntityFields() []string { return slices.Sorted(maps.Keys(entityFields)) }

// RuleFields returns the fields of a rule that have a level, sorted.
func RuleFields() []string { return slices.Sorted(maps.Keys(ruleFields)) }

// A Need is a part of an entity, and the capability that a node must have to enforce that part.
type Need struct {
	Field      string // such as "rules[0].counter", or the kind if the whole entity needs the capability
	Capability uint8
}

// Downgrade returns an entity's canonical body without the parts that a node of the announced level does not
// know, and a list of those parts. If the node knows all parts, the result is the body itself and an empty
// list. If the node does not know the kind of entity, the body is nil.
//
// A rule loses a field that is too new. If a value is too new, the whole rule is left out, because the field's
// default would make it a different limit.
func Downgrade(kind string, body []byte, announced uint8) (known []byte, missing []Need) {
	if body == nil || Has(announced, Current) {
		return body, nil
	}
	if !Has(announced, kinds[kind]) {
		return nil, []Need{{kind, kinds[kind]}}
	}
	var entity object
	if json.Unmarshal(body, &entity) != nil {
		return body, nil // it has no fields
	}
	missing = entity.removeNewFields("", entityFields, announced)
	var rules []object
	if json.Unmarshal(entity["rules"], &rules) == nil {
		kept, missingInRules := downgradeRules(rules, announced)
		entity["rules"] = encode(kept)
		missing = append(missing, missingInRules...)
	}
	if len(missing) == 0 {
		return body, nil
	}
	return encode(entity), missing
}

func downgradeRules(rules []object, announced uint8) (kept []object, missing []Need) {
	kept = []object{}
	for i, rule := range rules {
		path := fmt.Sprintf("rules[%d].", i)
		missing = append(missing, rule.removeNewFields(path, ruleFields, announced)...)
		newValues := rule.newValues(path, announced)
		missing = append(missing, newValues...)
		if len(newValues) == 0 {
			kept = append(kept, rule)
		}
	}
	return kept, missing
}

// object is a JSON object.
type object map[string]json.RawMessage

// removeNewFields deletes the fields that need more than the announced level, and returns them.
func (o object) removeNewFields(path string, levels map[string]uint8, announced uint8) (removed []Need) {
	for _, field := range slices.Sorted(maps.Keys(o)) {
		if !Has(announced, levels[field]) {
			removed = append(removed, Need{path + field, levels[field]})
			delete(o, field)
		}
	}
	return removed
}

// newValues returns the values of a rule that need more than the announced level.
func (o object) newValues(path string, announced uint8) (found []Need) {
	for _, field := range slices.Sorted(maps.Keys(o)) {
		value := string(o[field])
		if capability := ruleValues[ruleValue{field, value}]; !Has(announced, capability) {
			found = append(found, Need{path + field + ": " + value, capability})
		}
	}
	return found
}

func encode(v any) []byte {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v) // cannot fail: all values have been decoded from JSON
	return bytes.TrimSpace(text.Bytes())
}
