package httpapi

import (
	"fmt"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/limit"
)

// fieldSet is a set of fields of a body.
type fieldSet uint32

const (
	fieldKey fieldSet = 1 << iota
	fieldRoute
	fieldCost
	fieldTier
	fieldIP
	fieldAttributes
	fieldPeek
	fieldExplain
	fieldSecret
	fieldClaimed
	fieldLimit
	fieldEstimate
	fieldTTL
	fieldRule
	fieldDomain
	fieldDescriptors
	fieldResponse
	fieldLiteral
	fieldPreflight
	fieldOnly
	fieldClient
	fieldUnverifiedIP
	fieldReadable
)

func fieldOf(name []byte) fieldSet {
	switch string(name) {
	case "key":
		return fieldKey
	case "client":
		return fieldClient
	case "route":
		return fieldRoute
	case "cost":
		return fieldCost
	case "tier":
		return fieldTier
	case "ip":
		return fieldIP
	case "attributes":
		return fieldAttributes
	case "peek":
		return fieldPeek
	case "explain":
		return fieldExplain
	case "secret":
		return fieldSecret
	case "readable":
		return fieldReadable
	case "claimed":
		return fieldClaimed
	case "preflight":
		return fieldPreflight
	case "unverified_ip":
		return fieldUnverifiedIP
	case "limit":
		return fieldLimit
	case "estimate":
		return fieldEstimate
	case "ttl_s":
		return fieldTTL
	case "rule":
		return fieldRule
	case "domain":
		return fieldDomain
	case "descriptors":
		return fieldDescriptors
	case "response":
		return fieldResponse
	case "literal":
		return fieldLiteral
	case "only":
		return fieldOnly
	}
	return 0
}

const (
	costSyntax = "a plain integer from 1 to 9007199254740991"
	ttlSyntax  = "a plain integer from 1 to 86400"
)

// expectedValue says for an error what a field must be.
func expectedValue(name string) (string, bool) {
	switch fieldOf([]byte(name)) {
	case fieldKey, fieldClient, fieldRoute, fieldTier, fieldIP, fieldRule, fieldDomain:
		return "a string", true
	case fieldCost, fieldEstimate:
		return costSyntax, true
	case fieldTTL:
		return ttlSyntax, true
	case fieldDescriptors, fieldOnly:
		return "a list of strings", true
	case fieldPeek, fieldExplain, fieldSecret, fieldReadable, fieldClaimed, fieldResponse, fieldLiteral, fieldPreflight, fieldUnverifiedIP:
		return "true or false", true
	case fieldAttributes:
		return "an object of strings", true
	}
	switch name {
	case "checks", "reserves", "settles", "waiters", "holds":
		return "a list of " + name, true
	}
	return "", false
}

// fields reads an object that may have each of the given fields once, and returns those that it has.
// It does not call value for an optional field that is null.
func (d *decoder) fields(what string, fields fieldSet, value func(fieldSet) error) (seen fieldSet, err error) {
	err = d.object(what, func(name []byte) error {
		f := fieldOf(name)
		switch {
		case f&fields == 0:
			return errUnknownField(name, fields)
		case f&seen != 0:
			return errDuplicate(string(name))
		}
		seen |= f
		if d.json.PeekKind() == jsontext.KindNull && f&fields.required() == 0 {
			return d.skipNull()
		}
		return value(f)
	})
	return seen, err
}

// required returns the fields that a body with these fields must have.
func (s fieldSet) required() fieldSet {
	if s&fieldDomain != 0 {
		return 0 // descriptors may take the place of the key
	}
	return s & fieldKey
}

func (d *decoder) skipNull() error {
	if _, err := d.json.ReadToken(); err != nil {
		return errSyntax(err)
	}
	return nil
}

func errUnknownField(name []byte, fields fieldSet) error {
	known := "key, route, cost, tier, ip, attributes, secret, claimed, limit, client"
	switch fields {
	case refundFields:
		known += ", only"
	case resetFields:
		known += ", rule, domain, descriptors, literal"
	case reserveFields:
		known += ", peek, explain, estimate, ttl_s"
	case waitingFields:
		known += ", peek, estimate"
	case checkFields:
		known += ", peek, explain, response, estimate, ttl_s"
	case usageFields:
		known += ", peek, explain, literal"
	}
	return &limit.InputError{Field: fmt.Sprintf("%.60s", name), Problem: "unknown field; expected one of: " + known}
}

func errDuplicate(name string) error {
	return &limit.InputError{Field: name, Problem: "appears twice; send it only once"}
}
