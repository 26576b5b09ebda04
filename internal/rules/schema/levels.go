package schema

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/membership/level"
)

// A node drops a whole tier or client that has a field which it does not know, so a cluster refuses to store such a
// field until all members know it. The levels of a rule's fields are in ruleFields, and this file has the others.
//
// A new part that these tables cannot express, such as a field inside overrides, needs its own code in [Downgrade] until
// [level.Minimum] reaches its level.

// kindLevels has the capability that each kind of entity needs.
var kindLevels = map[EntityKind]uint8{
	TierEntity: level.Original, ClientEntity: level.Original, DomainEntity: level.Original, RegionsEntity: level.Original,
	BlockedEntity: level.Refunds, ExemptEntity: level.Refunds,
	AccountEntity: level.Accounts,
}

// Kinds returns all kinds of entities, sorted.
func Kinds() []EntityKind { return slices.Sorted(maps.Keys(kindLevels)) }

// entityFieldLevels has the capability that each field of a tier, client or list entry needs.
var entityFieldLevels = map[string]uint8{
	"tier": level.Original, "rules": level.Original, "secret": level.Original,
	"overrides": level.Refunds, "billing_day": level.Refunds, "ip": level.Refunds, "client": level.Refunds, "route": level.Refunds, "until": level.Refunds,
	"account": level.Accounts,
	"reason":  level.ListReasons,
}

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
// default would make it a different limit. The same goes for an override, and for the limit of a descriptor.
func Downgrade(kind EntityKind, body []byte, announced uint8) (known []byte, missing []Need) {
	if body == nil || level.HasAll(announced) {
		return body, nil
	}
	if !level.Has(announced, kindLevels[kind]) {
		return nil, []Need{{string(kind), kindLevels[kind]}}
	}
	var entity object
	if json.Unmarshal(body, &entity) != nil {
		return body, nil // it has no fields
	}
	missing = entity.removeNewFields("", entityFieldLevel, announced)
	var rules []object
	if json.Unmarshal(entity["rules"], &rules) == nil {
		kept, missingInRules := downgradeRules(rules, announced)
		entity["rules"] = Encode(kept)
		missing = append(missing, missingInRules...)
	}
	missing = append(missing, entity.downgradeOverrides(announced)...)
	missing = append(missing, entity.downgradeDescriptors("", announced)...)
	if len(missing) == 0 {
		return body, nil
	}
	return Encode(entity), missing
}

// downgradeOverrides removes the overrides of a client or account that have too new a value, and returns those values.
func (o object) downgradeOverrides(announced uint8) (missing []Need) {
	var overrides map[string]object
	if json.Unmarshal(o["overrides"], &overrides) != nil {
		return nil
	}
	for _, rule := range slices.Sorted(maps.Keys(overrides)) {
		path := "overrides." + rule + "."
		newValues := overrides[rule].newValues(path, announced)
		newValues = append(newValues, overrides[rule].child("temporary").newValues(path+"temporary.", announced)...)
		if len(newValues) > 0 {
			delete(overrides, rule)
		}
		missing = append(missing, newValues...)
	}
	o["overrides"] = Encode(overrides)
	return missing
}

// downgradeDescriptors removes the limits of nested descriptors that have too new a value, and returns those values.
func (o object) downgradeDescriptors(path string, announced uint8) (missing []Need) {
	var descriptors []object
	if json.Unmarshal(o["descriptors"], &descriptors) != nil {
		return nil
	}
	for i, descriptor := range descriptors {
		inner := fmt.Sprintf("%sdescriptors[%d].", path, i)
		newValues := descriptor.child("rate_limit").newValues(inner+"rate_limit.", announced)
		if len(newValues) > 0 {
			delete(descriptor, "rate_limit")
		}
		missing = append(missing, newValues...)
		missing = append(missing, descriptor.downgradeDescriptors(inner, announced)...)
	}
	o["descriptors"] = Encode(descriptors)
	return missing
}

func downgradeRules(rules []object, announced uint8) (kept []object, missing []Need) {
	kept = []object{}
	for i, rule := range rules {
		path := fmt.Sprintf("rules[%d].", i)
		missing = append(missing, rule.removeNewFields(path, ruleFieldLevel, announced)...)
		newValues := rule.newValues(path, announced)
		missing = append(missing, newValues...)
		if len(newValues) == 0 {
			kept = append(kept, rule)
		}
	}
	return kept, missing
}

func entityFieldLevel(field string) uint8 { return entityFieldLevels[field] }

func ruleFieldLevel(field string) uint8 { return fieldNamed(field).level }

// object is a JSON object.
type object map[string]json.RawMessage

// child returns the object in a field, or nil.
func (o object) child(field string) (inner object) {
	_ = json.Unmarshal(o[field], &inner) // anything else has no fields
	return inner
}

// removeNewFields deletes the fields that need more than the announced level, and returns them.
func (o object) removeNewFields(path string, levelOf func(field string) uint8, announced uint8) (removed []Need) {
	for _, field := range slices.Sorted(maps.Keys(o)) {
		if !level.Has(announced, levelOf(field)) {
			removed = append(removed, Need{path + field, levelOf(field)})
			delete(o, field)
		}
	}
	return removed
}

// newValues returns the values of a rule that need more than the announced level.
func (o object) newValues(path string, announced uint8) (found []Need) {
	for _, field := range slices.Sorted(maps.Keys(o)) {
		value := string(o[field])
		if capability := fieldNamed(field).valueLevels[value]; !level.Has(announced, capability) {
			found = append(found, Need{path + field + ": " + value, capability})
		}
	}
	return found
}
