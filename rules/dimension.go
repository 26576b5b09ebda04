package rules

import (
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

// property is one entry of `by`: a property of the request. Each of its values has a
// counter of its own.
type property struct {
	kind      propertyKind
	attribute string // the attribute's name, if kind is byAttribute
	label     string // as in rule files
}

// byClientOnly is the default of `by`, shared by thousands of rules.
var byClientOnly = []property{{kind: byClient, label: "client"}}

type propertyKind uint8

const (
	byClient propertyKind = iota
	byIP
	byRoute
	byAttribute
	byEveryone
	byAccount
)

const attributePrefix = "attribute "

// parseProperty parses one entry of `by`, and returns what is wrong with it, or "".
func parseProperty(text string) (dim property, problem string) {
	switch text {
	case "client":
		return property{kind: byClient, label: text}, ""
	case "ip":
		return property{kind: byIP, label: text}, ""
	case "route":
		return property{kind: byRoute, label: text}, ""
	case everyoneProperty.label:
		return everyoneProperty, ""
	case accountProperty.label:
		return accountProperty, ""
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
	return property{kind: byAttribute, attribute: name, label: text}, ""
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

// isAddressRule reports whether a rule with this `by` tells clients apart only by their IP addresses.
func isAddressRule(by []property) bool {
	isAddress := func(p property) bool { return p.kind == byIP }
	mayNameClient := func(p property) bool { return p.kind != byIP && p.kind != byRoute }
	return slices.ContainsFunc(by, isAddress) && !slices.ContainsFunc(by, mayNameClient)
}

// dimension stands for all entries of a `by`, in any order. Rules of the same dimension
// limit the same thing, so they compete. Comparing two takes one step.
type dimension = unique.Handle[string]

func dimensionOf(by []property) dimension {
	labels := make([]string, 0, len(by))
	for _, d := range by {
		labels = append(labels, d.label)
	}
	slices.Sort(labels)
	var key []byte
	for _, label := range labels {
		key = appendPart(key, label)
	}
	return unique.Make(string(key))
}
