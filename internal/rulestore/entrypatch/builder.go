package entrypatch

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Builder makes a patch from fields as people type them, such as overrides.monthly.limit=9000. Its JSON is the patch.
type Builder map[string]any

// Set adds FIELD=VALUE to the patch. Unless end is zero, the field must belong to an override, which ends then.
func (b Builder) Set(assignment string, end time.Time) error {
	field, text, ok := cutAssignment(assignment)
	if !ok || !utf8.ValidString(assignment) {
		return fmt.Errorf("%q is not FIELD=VALUE; write it like tier=pro or overrides.monthly.limit=9000", assignment)
	}
	if strings.TrimSpace(text) == "" { // perhaps a script's variable is not set
		return fmt.Errorf("%q has no value; to remove the field, use --unset", assignment)
	}
	path := pathOf(field)
	isOverride := len(path) > 2
	switch {
	case path[0] == overrides && !isOverride:
		return fmt.Errorf("%q does not name a field of an override; write it like overrides.monthly.limit=9000", assignment)
	case end.IsZero():
		return b.put(path, valueOf(path[len(path)-1], text))
	case !isOverride:
		return fmt.Errorf("%q cannot be temporary; --until applies only to overrides", assignment)
	}
	rule, name := path[1], path[len(path)-1]
	if err := b.put([]string{overrides, rule, temporary, until}, end.Format(time.RFC3339)); err != nil {
		return err
	}
	return b.put([]string{overrides, rule, temporary, name}, valueOf(name, text))
}

// Unset makes the patch remove a field.
func (b Builder) Unset(field string) error { return b.put(pathOf(field), nil) }

// cutAssignment splits FIELD=VALUE. The names of rules and accounts may contain "=", but the values of overrides do not.
func cutAssignment(assignment string) (field, value string, ok bool) {
	last := strings.LastIndex(assignment, "=")
	if last >= 0 && strings.HasPrefix(assignment, overrides+".") {
		return assignment[:last], assignment[last+1:], true
	}
	return strings.Cut(assignment, "=")
}

// pathOf splits a field at its dots. The name of a rule may contain dots, so the parts after it are found from the end.
func pathOf(field string) []string {
	field = strings.TrimSpace(field)
	rule, isOverride := strings.CutPrefix(field, overrides+".")
	if !isOverride {
		return []string{field}
	}
	last := strings.LastIndex(rule, ".")
	name := rule[last+1:]
	if last < 0 || !slices.Contains(OverrideFields(), name) {
		return []string{overrides, rule}
	}
	rule, isNested := strings.CutSuffix(rule[:last], "."+temporary)
	if isNested {
		return []string{overrides, rule, temporary, name}
	}
	return []string{overrides, rule, name}
}

// valueOf gives a text the type of its field, so that account=42 is a name and limit=42 is a number. Text that
// does not fit stays text, for the node to refuse.
func valueOf(name, text string) any {
	trimmed := strings.TrimSpace(text)
	switch name {
	case "limit", "burst", "estimate", "billing_day":
		if n, err := strconv.ParseInt(trimmed, 10, 64); err == nil {
			return json.Number(strconv.FormatInt(n, 10))
		}
	case "secret":
		if secret, err := strconv.ParseBool(trimmed); err == nil {
			return secret
		}
	}
	return trimmed
}

func (b Builder) put(path []string, value any) error {
	conflict := fmt.Errorf("%q is changed twice; give it once", strings.Join(path, "."))
	parent := object(b)
	for _, name := range path[:len(path)-1] {
		if _, exists := parent[name]; !exists {
			parent[name] = object{}
		}
		child, ok := parent[name].(object)
		if !ok {
			return conflict
		}
		parent = child
	}
	name := path[len(path)-1]
	if old, exists := parent[name]; exists && old != value {
		return conflict
	}
	parent[name] = value
	return nil
}
