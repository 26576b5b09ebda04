package httpapi

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/front/limitjson"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// decoder reads JSON strictly: it refuses unknown and duplicate fields, values of another type, integers such as 1e2
// or 1.0, and anything after the object.
//
// It is only for checks, and for requests that have their fields; all others use unmarshal. json.Unmarshal would take
// 0.5 µs more, and allocate the key. That adds 8 to 17% to the servers' CPU time for a check in a batch of 32.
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
	if err := d.skipToken(); err != nil {
		return err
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
	return d.skipToken()
}

// list reads a list. entry reads the value with the index that it gets.
func (d *decoder) list(name string, entry func(i int) error) error {
	if d.json.PeekKind() != '[' {
		return d.notList(name)
	}
	if err := d.skipToken(); err != nil {
		return err
	}
	for i := 0; d.json.PeekKind() != ']'; i++ {
		if err := entry(i); err != nil {
			return err
		}
	}
	return d.skipToken()
}

// skipToken reads a bracket, a brace or null.
func (d *decoder) skipToken() error {
	if _, err := d.json.ReadToken(); err != nil {
		return errSyntax(err)
	}
	return nil
}

// textOf returns the value that was just read as a part of d.text.
func (d *decoder) textOf(raw jsontext.Value) string {
	end := int(d.json.InputOffset())
	return d.text[end-len(raw) : end]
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
		return errExtraData()
	}
	return nil
}

func (d *decoder) string(name string) (string, error) {
	raw, err := d.scalar(name, '"')
	if err != nil {
		return "", err
	}
	if bytes.IndexByte(raw, '\\') < 0 { // no escapes; the decoder has checked that it is UTF-8
		return d.textOf(raw)[1 : len(raw)-1], nil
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
			return d.skipToken()
		}
		value, err := d.string(path)
		attributes[key] = value
		return err
	})
}

// strings reads a list with at most that many strings.
func (d *decoder) strings(name string, most int) (list []string, err error) {
	err = d.list(name, func(i int) error {
		text, err := d.string(fmt.Sprintf("%s[%d]", name, i))
		if err == nil && i == most {
			return &limit.InputError{Field: name, Problem: fmt.Sprintf("has too many entries; at most %d are allowed", most)}
		}
		list = append(list, text)
		return err
	})
	return list, err
}

// callerLimit reads the limit that a request brings along.
func (d *decoder) callerLimit() (*limit.CallerLimit, error) {
	raw, err := d.json.ReadValue()
	if err != nil {
		return nil, errSyntax(err)
	}
	return d.limits.Parse(d.textOf(raw))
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

func errExtraData() error {
	return &limit.InputError{Field: "body", Problem: "has extra data after the JSON object"}
}

func errWrongKind(name string, raw jsontext.Value) error {
	right := cmp.Or(expectedValue(name), aString)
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
	right := expectedValue(field)
	if right != "" {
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
