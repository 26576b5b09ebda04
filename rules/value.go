package rules

import (
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// value is a node of a parsed rule file or request body, in YAML or JSON.
type value struct {
	kind    valueKind
	at      position
	text    string // a string without its quotes; other scalars as written
	items   []*value
	members []member
}

type valueKind uint8

const (
	nullValue valueKind = iota // null, or left out
	boolValue
	intValue
	textValue
	listValue
	mappingValue
	fractionValue // a number that is not written as an integer
	otherValue    // for example a block of text
)

// member is one key of a mapping, with its value.
type member struct {
	key   string
	at    position // where the key stands
	value *value
}

// position is a line and a column, from 1. The zero place is unknown.
type position struct{ line, column int }

func (p position) isKnown() bool { return p.line > 0 }

// describe says for an error what the value is.
func (v *value) describe() string {
	switch v.kind {
	case nullValue:
		return "empty"
	case mappingValue:
		return "a mapping"
	case listValue:
		return "a list"
	case textValue:
		return fmt.Sprintf("%.64q", v.text)
	}
	return fmt.Sprintf("%.64s", v.text)
}

// member returns the mapping's first value with that key, or nil.
func (v *value) member(key string) *value {
	for i := range v.members {
		if v.members[i].key == key {
			return v.members[i].value
		}
	}
	return nil
}

// People, templates and spreadsheets spell values in many ways. The functions below accept
// each spelling that has only one meaning. The result does not depend on the spelling,
// because nodes compare rules byte by byte.

// wholeNumber matches 100, 1_000, 100.0 and 1e+06. It does not match what programs read in
// different ways: 010 may be 8, and 1.000 or 1,000 may be one or a thousand.
var wholeNumber = regexp.MustCompile(`^([+-]?(?:0|[1-9]\d*(?:_\d+)*))(?:\.(\d{0,2}|\d{4,}))?([eE]\+?\d{1,2})?$`)

// asInt returns the value as a whole number, if it is one that fits into 64 bits.
func (v *value) asInt() (n int64, ok bool) {
	if n, err := strconv.ParseInt(v.text, 10, 64); v.kind == intValue && err == nil && strconv.FormatInt(n, 10) == v.text {
		return n, true // the usual spelling
	}
	parts := wholeNumber.FindStringSubmatch(strings.TrimSpace(v.text))
	if parts == nil || v.kind != intValue && v.kind != fractionValue && v.kind != textValue {
		return 0, false
	}
	r, ok := new(big.Rat).SetString(strings.ReplaceAll(parts[1], "_", "") + "." + parts[2] + "0" + parts[3])
	if !ok || !r.IsInt() || !r.Num().IsInt64() {
		return 0, false
	}
	return r.Num().Int64(), true
}

// isBlank reports whether the value is an empty string, which templates write for nothing.
func (v *value) isBlank() bool { return v.kind == textValue && strings.TrimSpace(v.text) == "" }

// asBool returns the value as a boolean. It accepts the words of older YAML versions too.
func (v *value) asBool() (is, ok bool) {
	if v.kind != boolValue && v.kind != textValue {
		return false, false
	}
	switch strings.ToLower(strings.TrimSpace(v.text)) {
	case "true", "yes", "on":
		return true, true
	case "false", "no", "off":
		return false, true
	}
	return false, false
}

// normalizeChoice returns a choice as rule files spell it: token_bucket for Token-Bucket.
func normalizeChoice(text string) string {
	return toUnderscores.Replace(strings.ToLower(strings.TrimSpace(text)))
}

var toUnderscores = strings.NewReplacer("-", "_", " ", "_")
