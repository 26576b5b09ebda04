package document

import (
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// Value is a node of a parsed rule file or request body, in YAML or JSON.
type Value struct {
	Kind    Kind
	At      Position
	Text    string // a string without its quotes; other scalars as written
	Items   []*Value
	Members []Member
}

// Kind says what a Value is.
type Kind uint8

const (
	Null Kind = iota // null, or left out
	Bool
	Int
	Text
	List
	Mapping
	Fraction // a number that is not written as an integer
)

// Member is one key of a mapping, with its value.
type Member struct {
	Key   string
	At    Position // where the key stands
	Value *Value
}

// Position is a line and a column, counted from 1. The zero Position is unknown.
type Position = yamlfile.Position

// add appends a member to a mapping, or its value to a list.
func (v *Value) add(entry Member) {
	if v.Kind == List {
		v.Items = append(v.Items, entry.Value)
	} else {
		v.Members = append(v.Members, entry)
	}
}

// Describe says for an error what the value is.
func (v *Value) Describe() string {
	switch v.Kind {
	case Null:
		return "empty"
	case Mapping:
		return "a mapping"
	case List:
		return "a list"
	case Text:
		return fmt.Sprintf("%.64q", v.Text)
	}
	return fmt.Sprintf("%.64s", v.Text)
}

// Member returns the mapping's first value with that key, or nil.
func (v *Value) Member(key string) *Value {
	for i := range v.Members {
		if v.Members[i].Key == key {
			return v.Members[i].Value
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

// AsInt returns the value as a whole number, if it is one that fits into 64 bits.
func (v *Value) AsInt() (n int64, ok bool) {
	if n, err := strconv.ParseInt(v.Text, 10, 64); v.Kind == Int && err == nil && strconv.FormatInt(n, 10) == v.Text {
		return n, true // the usual spelling
	}
	parts := wholeNumber.FindStringSubmatch(strings.TrimSpace(v.Text))
	if parts == nil || v.Kind != Int && v.Kind != Fraction && v.Kind != Text {
		return 0, false
	}
	r, ok := new(big.Rat).SetString(strings.ReplaceAll(parts[1], "_", "") + "." + parts[2] + "0" + parts[3])
	if !ok || !r.IsInt() || !r.Num().IsInt64() {
		return 0, false
	}
	return r.Num().Int64(), true
}

// IsBlank reports whether the value is an empty string, which templates write for nothing.
func (v *Value) IsBlank() bool { return v.Kind == Text && strings.TrimSpace(v.Text) == "" }

// AsBool returns the value as a boolean. It accepts the words of older YAML versions too.
func (v *Value) AsBool() (is, ok bool) {
	if v.Kind != Bool && v.Kind != Text {
		return false, false
	}
	switch strings.ToLower(strings.TrimSpace(v.Text)) {
	case "true", "yes", "on":
		return true, true
	case "false", "no", "off":
		return false, true
	}
	return false, false
}

// Plain returns the value as encoding/json would have read it.
func (v *Value) Plain() any {
	switch v.Kind {
	case Null:
		return nil
	case Bool:
		is, _ := v.AsBool()
		return is
	case Int, Fraction:
		if n, err := strconv.ParseFloat(v.Text, 64); err == nil && !math.IsInf(n, 0) && !math.IsNaN(n) {
			return n
		}
	case List:
		list := []any{}
		for _, item := range v.Items {
			list = append(list, item.Plain())
		}
		return list
	case Mapping:
		mapping := map[string]any{}
		for _, m := range v.Members {
			mapping[m.Key] = m.Value.Plain()
		}
		return mapping
	}
	return v.Text
}
