// Package entrypatch changes some fields in the entry of a client or an account.
//
// A patch is a JSON merge patch (RFC 7396), with one addition. An override that has an until, such as
// {"limit":9,"until":…}, is short for {"temporary":{"limit":9,"until":…}}, both in the patch and in the entry. So a
// temporary change never erases a permanent override, and a permanent change never ends with a temporary override.
//
// The package checks only what would get lost in the merge. Package rules checks the resulting entry.
package entrypatch

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/text/timestamp"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	overrides = "overrides"
	temporary = "temporary"
	until     = "until"
)

// EntryFields returns the fields of a client, which include those of an account.
func EntryFields() []string {
	return []string{"tier", "account", "rules", "secret", overrides, "billing_day"}
}

// OverrideFields returns the fields of an override.
func OverrideFields() []string {
	return []string{"limit", "window", "timezone", "burst", "estimate", "on_failure", "durability", until, temporary}
}

type object = map[string]any

// Patch is a parsed patch.
type Patch struct{ fields object }

// Parse reads a patch. The error is a *[limit.InputError].
func Parse(body []byte) (Patch, error) {
	fields, err := decode(body)
	if err != nil {
		return Patch{}, &limit.InputError{Field: "body", Problem: `must be one JSON object, like {"tier":"pro"}: ` + err.Error()}
	}
	replaceEmptyLists(fields)
	if len(fields) == 0 {
		return Patch{}, &limit.InputError{Field: "body", Problem: `is empty; give the fields to change, like {"tier":"pro"}`}
	}
	if err := checkRemovals("", fields, EntryFields()); err != nil {
		return Patch{}, err
	}
	for rule, override := range overridesOf(fields) {
		if err := prepareOverride(overrides+"."+rule+".", override); err != nil {
			return Patch{}, err
		}
	}
	return Patch{fields}, nil
}

func decode(text []byte) (fields object, err error) {
	if _, err := jsontext.NewDecoder(bytes.NewReader(text)).ReadValue(); err != nil { // it refuses duplicate names
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return nil, err
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("more text follows the first value")
	}
	fields, ok := value.(object)
	if !ok {
		return nil, errors.New("it is another kind of value")
	}
	return fields, nil
}

// replaceEmptyLists turns [] into {} wherever the overrides have an object, because PHP writes an empty map as [].
// Otherwise the list would replace the existing overrides, whereas an empty object leaves them alone.
func replaceEmptyLists(entry object) {
	replaceEmptyList(entry, overrides)
	all, _ := entry[overrides].(object)
	for rule := range all {
		replaceEmptyList(all, rule)
	}
	for _, override := range overridesOf(entry) {
		replaceEmptyList(override, temporary)
	}
}

func replaceEmptyList(parent object, name string) {
	list, isList := parent[name].([]any)
	if isList && len(list) == 0 {
		parent[name] = object{}
	}
}

// overridesOf returns the members of overrides that are objects. Changing an object changes the entry.
func overridesOf(entry object) map[string]object {
	all, _ := entry[overrides].(object)
	objects := map[string]object{}
	for rule, value := range all {
		if override, ok := value.(object); ok {
			objects[rule] = override
		}
	}
	return objects
}

// prepareOverride checks the patch of one override, and writes it in its long form.
func prepareOverride(path string, override object) error {
	nested, _ := override[temporary].(object)
	if err := checkRemovals(path+temporary+".", nested, OverrideFields()); err != nil {
		return err
	}
	if err := checkRemovals(path, override, OverrideFields()); err != nil {
		return err
	}
	end, hasEnd := override[until]
	_, hasTemporary := override[temporary]
	switch {
	case hasEnd && end == nil:
		return &limit.InputError{Field: path + until, Problem: "cannot be removed; to end the temporary override, remove the field temporary"}
	case hasEnd && hasTemporary:
		return &limit.InputError{Field: path + until, Problem: "cannot be combined with temporary; move it there"}
	}
	nestTemporary(override)
	return nil
}

// checkRemovals refuses to remove a field that cannot exist, because a misspelled removal would seem to succeed.
func checkRemovals(path string, fields object, known []string) error {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if fields[name] == nil && !slices.Contains(known, name) {
			return &limit.InputError{Field: fmt.Sprintf("%.200s", path+name), Problem: "unknown field; expected one of: " + strings.Join(known, ", ")}
		}
	}
	return nil
}

// nestTemporary writes an override that has an until in its long form.
func nestTemporary(override object) {
	if _, ends := override[until]; ends {
		nested := maps.Clone(override)
		clear(override)
		override[temporary] = nested
	}
}

// IsTemporary reports whether the patch does nothing but set or end the limit and the burst of temporary overrides.
func (p Patch) IsTemporary() bool {
	all, hasOverrides := p.fields[overrides].(object)
	if !hasOverrides || !hasOnly(p.fields, overrides) {
		return false
	}
	for _, value := range all {
		override, ok := value.(object)
		nested, _ := override[temporary].(object)
		if !ok || !hasOnly(override, temporary) || !hasOnly(nested, "limit", "burst", until) {
			return false
		}
	}
	return true
}

// WithoutSecret returns the patch for an entry that has already been stored under the hash of its key.
func (p Patch) WithoutSecret() Patch {
	fields := maps.Clone(p.fields)
	delete(fields, "secret")
	return Patch{fields}
}

func hasOnly(fields object, allowed ...string) bool {
	for name := range fields {
		if !slices.Contains(allowed, name) {
			return false
		}
	}
	return true
}

// Apply returns the entry after the patch, or nil if nothing is left of it. entry is a canonical body, or nil if
// there is no entry yet. Overrides that have ended at the time now are left out. The error is a *[limit.InputError].
func (p Patch) Apply(entry []byte, now time.Time) ([]byte, error) {
	for rule, override := range overridesOf(p.fields) {
		if hasEnded(override, now) {
			return nil, &limit.InputError{Field: overrides + "." + rule + "." + until, Problem: "is in the past; give a later time, or remove the field temporary"}
		}
	}
	fields, _ := decode(entry) // nil if there is no entry
	for _, override := range overridesOf(fields) {
		nestTemporary(override)
		if hasEnded(override, now) {
			delete(override, temporary)
		}
	}
	fields = merge(fields, p.fields)
	prune(fields)
	if hasOnly(fields, "secret") {
		return nil, nil
	}
	return json.Marshal(fields)
}

// hasEnded reports whether an override in its long form has a temporary override that has ended.
func hasEnded(override object, now time.Time) bool {
	end, ends := endOf(override)
	return ends && !now.Before(end)
}

// endOf returns the end of the temporary override inside an override in its long form, or false if there is none.
func endOf(override object) (time.Time, bool) {
	nested, _ := override[temporary].(object)
	text, _ := nested[until].(string)
	return timestamp.Parse(text)
}

// merge applies a merge patch to target, which may be nil. The result shares no object with the patch.
func merge(target, patch object) object {
	if target == nil {
		target = object{}
	}
	for name, value := range patch {
		switch value := value.(type) {
		case nil:
			delete(target, name)
		case object:
			old, _ := target[name].(object)
			target[name] = merge(old, value)
		default:
			target[name] = value
		}
	}
	return target
}

// prune removes the overrides and the list of rules if they are empty.
func prune(entry object) {
	all, hasOverrides := entry[overrides].(object)
	for rule, override := range overridesOf(entry) {
		if len(override) == 0 {
			delete(all, rule)
		}
	}
	if hasOverrides && len(all) == 0 {
		delete(entry, overrides)
	}
	if rules, ok := entry["rules"].([]any); ok && len(rules) == 0 {
		delete(entry, "rules")
	}
}

// WithoutEnded returns a canonical body without the overrides that have ended at the time now, or nil if nothing else
// is left. lastEnd is the latest end among those overrides, and zero if there are none.
func WithoutEnded(entry []byte, now time.Time) (rest []byte, lastEnd time.Time) {
	fields, _ := decode(entry) // no error: the body is canonical
	for _, override := range overridesOf(fields) {
		nestTemporary(override)
		if end, _ := endOf(override); hasEnded(override, now) && end.After(lastEnd) {
			lastEnd = end
		}
	}
	rest, _ = Patch{}.Apply(entry, now) // no error: only the fields of a patch can be wrong
	return rest, lastEnd
}
