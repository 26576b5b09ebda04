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

const (
	aString = "a string"
	aBool   = "true or false"
	aCost   = "a plain integer from 1 to 9007199254740991"
	aList   = "a list of strings"
)

// knownFields has each field's bit, and what an error says that its value must be.
var knownFields = map[string]struct {
	bit      fieldSet
	expected string
}{
	"key":           {fieldKey, aString},
	"route":         {fieldRoute, aString},
	"cost":          {fieldCost, aCost},
	"tier":          {fieldTier, aString},
	"ip":            {fieldIP, aString},
	"attributes":    {fieldAttributes, "an object of strings"},
	"peek":          {fieldPeek, aBool},
	"explain":       {fieldExplain, aBool},
	"secret":        {fieldSecret, aBool},
	"claimed":       {fieldClaimed, aBool},
	"limit":         {fieldLimit, ""}, // package limitjson words its errors
	"estimate":      {fieldEstimate, aCost},
	"ttl_s":         {fieldTTL, "a plain integer from 1 to 86400"},
	"rule":          {fieldRule, aString},
	"domain":        {fieldDomain, aString},
	"descriptors":   {fieldDescriptors, aList},
	"response":      {fieldResponse, aBool},
	"literal":       {fieldLiteral, aBool},
	"preflight":     {fieldPreflight, aBool},
	"only":          {fieldOnly, aList},
	"client":        {fieldClient, aString},
	"unverified_ip": {fieldUnverifiedIP, aBool},
	"readable":      {fieldReadable, aBool},
}

// expectedValue says for an error what a field must be. It returns "" if that is not known.
func expectedValue(name string) string {
	switch name {
	case "checks", "reserves", "settles", "waiters", "holds":
		return "a list of " + name
	}
	return knownFields[name].expected
}

// fields reads an object that may have each of the given fields once, and returns those that it has.
// It does not call value for an optional field that is null.
func (d *decoder) fields(what string, fields fieldSet, value func(fieldSet) error) (seen fieldSet, err error) {
	err = d.object(what, func(name []byte) error {
		f := knownFields[string(name)].bit
		switch {
		case f&fields == 0:
			return errUnknownField(name, fields)
		case f&seen != 0:
			return errDuplicate(string(name))
		}
		seen |= f
		if d.json.PeekKind() == jsontext.KindNull && f&fields.required() == 0 {
			return d.skipToken()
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
