package schema

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
	"unique"
)

// MaxDimensions is the maximum number of entries in a rule's `by`. It bounds the length of counter
// names.
const MaxDimensions = 8

const maxAttributeBytes = 128

// Property is one entry of `by`: a property of the request. Each of its values has a
// counter of its own.
type Property struct {
	Kind      PropertyKind
	Attribute string // the attribute's name, if Kind is ByAttribute
	Label     string // as in rule files
}

// clientProperty is the entry "client".
var clientProperty = Property{Kind: ByClient, Label: "client"}

// byClientOnly is the default of `by`, shared by thousands of rules.
var byClientOnly = []Property{clientProperty}

// PropertyKind says which property of a request an entry of `by` names.
type PropertyKind uint8

// The kinds of properties.
const (
	ByClient PropertyKind = iota
	ByIP
	ByRoute
	ByAttribute
	ByEveryone
	ByAccount
)

// plainProperties are the entries of `by` that name no attribute.
var plainProperties = map[string]PropertyKind{"client": ByClient, "ip": ByIP, "route": ByRoute, "everyone": ByEveryone, "account": ByAccount}

const attributePrefix = "attribute "

// ParseProperty parses one entry of `by`, and returns what is wrong with it, or "".
func ParseProperty(text string) (dim Property, problem string) {
	if kind, ok := plainProperties[text]; ok {
		return Property{Kind: kind, Label: text}, ""
	}
	name, ok := strings.CutPrefix(text, attributePrefix)
	switch {
	case !ok:
		return dim, "is unknown; use client, account, ip, route or attribute NAME, or everyone for a single counter"
	case name == "" || strings.TrimSpace(name) != name:
		return dim, "must be the word attribute, one space and a name, like attribute region"
	case len(name) > maxAttributeBytes || !utf8.ValidString(name):
		return dim, fmt.Sprintf("must have an attribute name of at most %d bytes", maxAttributeBytes)
	}
	return Property{Kind: ByAttribute, Attribute: name, Label: text}, ""
}

// normalizeProperty brings an entry of `by` into the spelling that counter names have. The
// name of an attribute is kept, because callers choose it.
func normalizeProperty(text string) string {
	text = strings.TrimLeft(text, " ")
	if n := len(attributePrefix); len(text) >= n && strings.EqualFold(text[:n], attributePrefix) {
		return attributePrefix + strings.TrimSpace(text[n:])
	}
	return strings.ToLower(strings.TrimSpace(text))
}

// everyoneProperty has the same value for all requests, so its rule has a single counter.
var everyoneProperty = Property{Kind: ByEveryone, Label: "everyone"}

// AccountProperty is the entry "account".
var AccountProperty = Property{Kind: ByAccount, Label: "account"}

// IsAccountRule reports whether a rule with this `by` is an account rule.
func IsAccountRule(by []Property) bool {
	return slices.Contains(by, AccountProperty) && !slices.Contains(by, clientProperty)
}

// IsAddressRule reports whether a rule with this `by` tells clients apart only by their IP addresses.
func IsAddressRule(by []Property) bool {
	isAddress := func(p Property) bool { return p.Kind == ByIP }
	mayNameClient := func(p Property) bool { return p.Kind != ByIP && p.Kind != ByRoute }
	return slices.ContainsFunc(by, isAddress) && !slices.ContainsFunc(by, mayNameClient)
}

// Dimension stands for all entries of a `by`, in any order. Rules of the same dimension
// limit the same thing, so they compete. Comparing two takes one step.
type Dimension = unique.Handle[string]

// findDimension returns the dimension in which the rule competes. A rule with always: true has a
// dimension of its own, so a search needs no special case for it. The dimension includes the rule's
// name: a tier's "monthly" replaces the default tier's "monthly" if both have always: true.
func (d *ruleDraft) findDimension() Dimension {
	parts := make([]string, 0, len(d.By)+2)
	for _, p := range d.By {
		parts = append(parts, p.Label)
	}
	slices.Sort(parts)
	if d.Always {
		parts = append(parts, "", d.Name) // no label is empty
	}
	var key []byte
	for _, part := range parts {
		key = binary.AppendUvarint(key, uint64(len(part)))
		key = append(key, part...)
	}
	return unique.Make(string(key))
}
