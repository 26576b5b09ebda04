package httpapi

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/base/free"
	"github.com/ringlimit/ringlimit/internal/base/requests"
	"github.com/ringlimit/ringlimit/internal/front/limitjson"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/limit"
)

// decoder reads JSON strictly: it refuses unknown and duplicate fields, values of another type,
// and anything after the object. It reads tokens, because other decoders do not keep how a
// number is written: a cost must be a plain integer, not 1e2 or 1.0.
//
// Errors are a *limit.InputError that names the field.
type decoder struct {
	json     *jsontext.Decoder
	body     *bytes.Buffer
	text     string // the same as body: strings are parts of it, so that all need one allocation
	unquoted []byte // the latest field name
	limits   limitjson.Cache
}

func newDecoder() decoder {
	body := new(bytes.Buffer)
	return decoder{json: jsontext.NewDecoder(body), body: body}
}

// reset starts with another body, which must not change while it is read. text must be equal to
// body.
func (d *decoder) reset(body []byte, text string) {
	*d.body, d.text = *bytes.NewBuffer(body), text
	// The decoder finds duplicate names itself, so that one invalid check does not spoil a whole
	// batch.
	d.json.Reset(d.body, jsontext.AllowDuplicateNames(true))
}

// release drops the reference to the text.
func (d *decoder) release() { d.text = "" }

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
	fieldHold
	fieldHolds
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
	case "hold":
		return fieldHold
	case "holds":
		return fieldHolds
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
	case fieldKey, fieldClient, fieldRoute, fieldTier, fieldIP, fieldHold, fieldRule, fieldDomain:
		return "a string", true
	case fieldCost, fieldEstimate:
		return costSyntax, true
	case fieldTTL:
		return ttlSyntax, true
	case fieldHolds, fieldDescriptors, fieldOnly:
		return "a list of strings", true
	case fieldPeek, fieldExplain, fieldSecret, fieldReadable, fieldClaimed, fieldResponse, fieldLiteral, fieldPreflight, fieldUnverifiedIP:
		return "true or false", true
	case fieldAttributes:
		return "an object of strings", true
	}
	switch name {
	case "checks", "reserves", "settles", "waiters":
		return "a list of " + name, true
	}
	return "", false
}

// checkRequest is a check as the client sent it.
type checkRequest struct {
	limit.Request
	explain  bool          // the client also wants to know which rules apply
	response bool          // the client also wants the response that the middleware would send
	ttl      time.Duration // of a reservation; 0: not given
	only     []string      // the rules that a refund goes to; nil: all rules that apply
}

// check reads a check that may have the given fields. what names the object in errors.
func (d *decoder) check(what string, fields fieldSet) (checkRequest, error) {
	var req checkRequest
	nullKey := false
	seen, err := d.fields(what, fields, func(f fieldSet) error {
		if f == fieldKey && d.json.PeekKind() == jsontext.KindNull { // response may follow, and make the key optional
			nullKey = true
			return d.skipNull()
		}
		return d.value(f, &req)
	})
	switch {
	case err != nil:
	case fields == usageFields && requests.IsForAccount(&req.Request) && (nullKey || seen&fieldKey == 0):
	case nullKey && !req.response:
		err = &limit.InputError{Field: "key", Problem: "is null; it must be a string"}
	case fields == usageFields && requests.IsForAccount(&req.Request):
		err = errEmptyKeyOfAccount()
	case seen&fieldKey == 0 && !req.response:
		err = errMissingKey()
	case fields&fieldResponse != 0:
		err = req.validateHolding()
	}
	return req, err
}

func errMissingKey() error {
	return &limit.InputError{Field: "key", Problem: "is missing; it must name who is limited"}
}

// errEmptyKeyOfAccount keeps an unset variable in a program from selecting a whole account.
func errEmptyKeyOfAccount() error {
	return &limit.InputError{Field: "key", Problem: "is empty; give a key, or leave it out to select the whole account"}
}

// validateHolding reports an error if a check has ttl_s without response, or estimate without ttl_s.
func (req *checkRequest) validateHolding() error {
	switch {
	case req.ttl > 0 && !req.response:
		return &limit.InputError{Field: "ttl_s", Problem: `needs "response": true; add that field, or send the request to /v1/reserve`}
	case req.Estimate > 0 && req.ttl == 0:
		return &limit.InputError{Field: "estimate", Problem: `needs ttl_s and "response": true; add those fields, or send the request to /v1/reserve`}
	}
	return nil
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
	return s & (fieldKey | fieldHold | fieldHolds)
}

func (d *decoder) skipNull() error {
	if _, err := d.json.ReadToken(); err != nil {
		return errSyntax(err)
	}
	return nil
}

func errUnknownField(name []byte, fields fieldSet) error {
	known := "key, route, cost, tier, ip, attributes, secret, claimed, limit, client"
	switch {
	case fields == settleFields:
		known = "hold, cost"
	case fields == renewFields:
		known = "holds, ttl_s"
	case fields == refundFields:
		known += ", only"
	case fields == resetFields:
		known += ", rule, domain, descriptors, literal"
	case fields == reserveFields:
		known += ", peek, explain, estimate, ttl_s"
	case fields == waitingFields:
		known += ", peek, estimate"
	case fields == checkFields:
		known += ", peek, explain, response, estimate, ttl_s"
	case fields == usageFields:
		known += ", peek, explain, literal"
	}
	return &limit.InputError{Field: fmt.Sprintf("%.60s", name), Problem: "unknown field; expected one of: " + known}
}

func errDuplicate(name string) error {
	return &limit.InputError{Field: name, Problem: "appears twice; send it only once"}
}

func (d *decoder) value(f fieldSet, req *checkRequest) (err error) {
	switch f {
	case fieldKey:
		req.Key, err = d.string("key")
	case fieldClient:
		req.Client, err = d.string("client")
	case fieldRoute:
		req.Route, err = d.string("route")
	case fieldTier:
		req.Tier, err = d.string("tier")
	case fieldCost:
		req.Cost, err = d.integer("cost", 0, limit.MaxCost)
		req.Cost = free.Encode(req.Cost)
	case fieldEstimate:
		req.Estimate, err = d.integer("estimate", 1, limit.MaxCost)
	case fieldTTL:
		req.ttl, err = d.ttl()
	case fieldIP:
		var text string
		if text, err = d.string("ip"); err == nil {
			req.IP, err = respond.ParseIP("ip", text)
		}
	case fieldLimit:
		req.Limit, err = d.callerLimit()
	case fieldAttributes:
		req.Attributes, err = d.attributes()
	case fieldPeek:
		req.Peek, err = d.bool("peek")
	case fieldSecret:
		req.Secret, err = d.bool("secret")
	case fieldReadable:
		req.Readable, err = d.bool("readable")
	case fieldClaimed:
		req.Claimed, err = d.bool("claimed")
	case fieldPreflight:
		req.Preflight, err = d.bool("preflight")
	case fieldUnverifiedIP:
		req.UnverifiedIP, err = d.bool("unverified_ip")
	case fieldExplain:
		req.explain, err = d.bool("explain")
	case fieldResponse:
		req.response, err = d.bool("response")
	case fieldLiteral:
		req.Literal, err = d.bool("literal")
	case fieldOnly:
		req.only, err = d.only()
	}
	return err
}

// object reads an object. member reads the value of the name that it gets.
func (d *decoder) object(what string, member func(name []byte) error) error {
	if kind := d.json.PeekKind(); kind != '{' {
		raw, err := d.json.ReadValue()
		if err != nil {
			return errSyntax(err)
		}
		if isEmpty(raw) {
			return nil
		}
		return &limit.InputError{Field: what, Problem: fmt.Sprintf("is %s; it must be a JSON object", describe(raw))}
	}
	if _, err := d.json.ReadToken(); err != nil {
		return errSyntax(err)
	}
	for d.json.PeekKind() != '}' {
		name, err := d.json.ReadValue()
		if err != nil {
			return errSyntax(err)
		}
		if d.unquoted, err = jsontext.AppendUnquote(d.unquoted[:0], name); err != nil {
			return errSyntax(err)
		}
		if err := member(d.unquoted); err != nil {
			return err
		}
	}
	if _, err := d.json.ReadToken(); err != nil {
		return errSyntax(err)
	}
	return nil
}

// notList reads a value that should have been a list, and returns an error unless the value is empty.
func (d *decoder) notList(name string) error {
	raw, err := d.json.ReadValue()
	switch {
	case err != nil:
		return errSyntax(err)
	case isEmpty(raw):
		return nil
	}
	return errWrongKind(name, raw)
}

// isEmpty reports whether a value is [] or {}. Either may stand for the other, because PHP writes an empty map
// as [], and Lua writes an empty list as {}.
func isEmpty(raw jsontext.Value) bool {
	if raw.Kind() != jsontext.KindBeginArray && raw.Kind() != jsontext.KindBeginObject {
		return false
	}
	return len(bytes.TrimSpace(raw[1:len(raw)-1])) == 0
}

// end checks that nothing follows.
func (d *decoder) end() error {
	if _, err := d.json.ReadToken(); err != io.EOF {
		return &limit.InputError{Field: "body", Problem: "has extra data after the JSON object"}
	}
	return nil
}

func (d *decoder) string(name string) (string, error) {
	raw, err := d.scalar(name, '"')
	if err != nil {
		return "", err
	}
	if bytes.IndexByte(raw, '\\') < 0 { // no escapes; the decoder has checked that it is UTF-8
		end := int(d.json.InputOffset())
		return d.text[end-len(raw)+1 : end-1], nil
	}
	text, err := jsontext.AppendUnquote(nil, raw)
	if err != nil {
		return "", &limit.InputError{Field: name, Problem: "is not valid UTF-8"}
	}
	return string(text), nil
}

func (d *decoder) bool(name string) (bool, error) {
	kind := jsontext.KindTrue
	if d.json.PeekKind() == jsontext.KindFalse {
		kind = jsontext.KindFalse
	}
	_, err := d.scalar(name, kind)
	return err == nil && kind == jsontext.KindTrue, err
}

func (d *decoder) integer(name string, least, most int64) (int64, error) {
	raw, err := d.json.ReadValue()
	if err != nil {
		return 0, errSyntax(err)
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil || n < least || n > most {
		is := describe(raw)
		if raw.Kind() == '0' {
			is = string(raw)
		}
		return 0, &limit.InputError{Field: name, Problem: fmt.Sprintf("is %.40s; it must be a plain integer from %d to %d", is, least, most)}
	}
	return n, nil
}

func (d *decoder) ttl() (time.Duration, error) {
	seconds, err := d.integer("ttl_s", 1, int64(requests.MaxHoldTTL/time.Second))
	return time.Duration(seconds) * time.Second, err
}

func (d *decoder) attributes() (map[string]string, error) {
	attributes := make(map[string]string)
	return attributes, d.object("attributes", func(name []byte) error {
		if len(attributes) == limit.MaxAttributes {
			return &limit.InputError{Field: "attributes", Problem: fmt.Sprintf("has too many entries; at most %d are allowed", limit.MaxAttributes)}
		}
		key := string(name)
		path := "attributes." + key
		if _, there := attributes[key]; there {
			return errDuplicate(path)
		}
		if d.json.PeekKind() == jsontext.KindNull {
			return d.skipNull()
		}
		value, err := d.string(path)
		attributes[key] = value
		return err
	})
}

// scalar reads a value of the given kind, and returns it as written.
func (d *decoder) scalar(name string, kind jsontext.Kind) (jsontext.Value, error) {
	got := d.json.PeekKind()
	raw, err := d.json.ReadValue()
	switch {
	case err != nil:
		return nil, errSyntax(err)
	case got != kind:
		return nil, errWrongKind(name, raw)
	}
	return raw, nil
}

func errWrongKind(name string, raw jsontext.Value) error {
	right, ok := expectedValue(name)
	if !ok {
		right = "a string"
	}
	return &limit.InputError{Field: name, Problem: fmt.Sprintf("is %s; it must be %s", describe(raw), right)}
}

// describe describes a wrong value for an error.
func describe(raw jsontext.Value) string {
	switch kind := raw.Kind(); {
	case kind == jsontext.KindBeginObject:
		return "an object"
	case kind == jsontext.KindBeginArray:
		return "a list"
	case len(raw) > 40:
		return "a " + kind.String()
	}
	return string(raw)
}

// errSyntax says where the body stops being valid JSON.
func errSyntax(err error) error {
	var syntax *jsontext.SyntacticError
	if !errors.As(err, &syntax) {
		return &limit.InputError{Field: "body", Problem: "is not complete; it must be one JSON object"}
	}
	field := fieldPath(syntax.JSONPointer)
	problem := fmt.Sprintf("is not valid JSON at byte %d: %v", syntax.ByteOffset, syntax.Err)
	if right, ok := expectedValue(field); ok {
		problem += "; it must be " + right
	}
	return &limit.InputError{Field: field, Problem: problem}
}

// maxFieldDepth is the depth of the deepest field that exists: checks[3].cost.
const maxFieldDepth = 3

// fieldPath returns /checks/3/cost as checks[3].cost. It drops deeper levels, because the
// client can make the pointer as long as it likes.
func fieldPath(pointer jsontext.Pointer) string {
	if pointer == "" {
		return "body"
	}
	var b strings.Builder
	depth := 0
	for token := range pointer.Tokens() {
		if depth++; depth > maxFieldDepth {
			break
		}
		switch {
		case token != "" && strings.Trim(token, "0123456789") == "":
			b.WriteString("[" + token + "]")
		case b.Len() > 0:
			b.WriteString("." + token)
		default:
			b.WriteString(token)
		}
	}
	return b.String()
}
