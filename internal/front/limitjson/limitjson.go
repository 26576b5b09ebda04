// Package limitjson reads the limit that a caller names in JSON. It checks each field by itself. The rules
// check whether the fields fit together.
package limitjson

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

const example = `{"name":"login","algorithm":"fixed_window","limit":5,"window_s":60}`

const maxLabelBytes = 256

var fields = [...]string{"name", "algorithm", "limit", "window", "window_s", "timezone", "starts", "burst", "estimate", "on_failure", "durability", "nominal_limit", "label", "shadow", "billing_day"}

// parser reads one limit. Parsers are pooled, so that only the result is allocated. If each customer has another limit,
// the Cache does not help, and json.Unmarshal would add 7 to 22% to the servers' CPU time for a check in a batch of 32.
type parser struct {
	json  jsontext.Decoder
	input bytes.Buffer
	text  string            // the same as input
	given [len(fields)]bool // by index in fields
}

var parsers = sync.Pool{New: func() any { return new(parser) }}

// Parse reads a JSON object, or returns nil for null. The strings of the result may be parts of text. The
// error is a *limit.InputError.
func Parse(text string) (*limit.CallerLimit, error) {
	p := parsers.Get().(*parser)
	p.input.Reset()
	p.input.WriteString(text)
	p.json.Reset(&p.input)
	p.text = text
	clear(p.given[:])
	l, err := p.object()
	p.text = ""
	if len(text) <= 1<<10 { // otherwise its buffer is too large to keep
		parsers.Put(p)
	}
	return l, err
}

func (p *parser) object() (*limit.CallerLimit, error) {
	if p.text == "null" {
		return nil, nil
	}
	if start, err := p.json.ReadToken(); err != nil || start.Kind() != '{' {
		return nil, &limit.InputError{Field: "limit", Problem: "must be a JSON object, like " + example}
	}
	l := new(limit.CallerLimit)
	for p.json.PeekKind() != '}' {
		if err := p.member(l); err != nil {
			return nil, err
		}
	}
	if strings.TrimSpace(p.text[p.json.InputOffset():]) != "}" {
		return nil, &limit.InputError{Field: "limit", Problem: "has extra data after the JSON object"}
	}
	if !p.has("algorithm") && p.has("starts") {
		l.Algorithm = limit.FixedWindow // a CallerLimit does not show that "clock" was given
	}
	return l, p.checkGiven(l)
}

// next returns the next name or value as it is written.
func (p *parser) next() (string, error) {
	raw, err := p.json.ReadValue()
	if errors.Is(err, jsontext.ErrDuplicateName) {
		return "", &limit.InputError{Field: "limit", Problem: "has a field twice; send each field only once"}
	}
	if err != nil {
		return "", &limit.InputError{Field: "limit", Problem: "is not valid JSON; it must be an object, like " + example}
	}
	end := int(p.json.InputOffset())
	return p.text[end-len(raw) : end], nil
}

func (p *parser) member(l *limit.CallerLimit) error {
	quoted, err := p.next()
	if err != nil {
		return err
	}
	value, err := p.next()
	if err != nil {
		return err
	}
	name, _ := unquote(quoted) // a name is always a string
	i := slices.Index(fields[:], name)
	if i < 0 {
		return refuse(name, "unknown field; expected one of: "+strings.Join(fields[:], ", "))
	}
	if value == "null" {
		return nil
	}
	p.given[i] = true
	err = set(l, name, value)
	if bad, ok := errors.AsType[*limit.SpecError](err); ok {
		return refuse(name, bad.Problem)
	}
	return err
}

// set sets one field. The error is a *limit.SpecError.
func set(l *limit.CallerLimit, field, value string) (err error) {
	switch field {
	case "limit":
		l.Limit, err = number(value, 0)
	case "nominal_limit":
		l.NominalLimit, err = number(value, 1)
	case "burst":
		l.Burst, err = number(value, 0)
	case "estimate":
		l.Estimate, err = number(value, 1)
	case "window_s":
		var seconds int64
		seconds, err = integer(value, 1, int64(limit.MaxWindow/time.Second))
		l.Window = time.Duration(seconds) * time.Second
	case "billing_day":
		l.BillingDay, err = integer(value, 1, algorithm.MaxBillingDay)
	case "shadow":
		l.Shadow, err = boolean(value)
	default:
		err = setText(l, field, value)
	}
	return err
}

func setText(l *limit.CallerLimit, field, value string) error {
	text, err := unquote(value)
	if err != nil {
		return err
	}
	switch field {
	case "name":
		l.Name = text
	case "label":
		l.Label = text
		if len(text) > maxLabelBytes || strings.ContainsFunc(text, unicode.IsControl) {
			err = &limit.SpecError{Field: field, Problem: fmt.Sprintf("must have at most %d bytes, and no control characters", maxLabelBytes)}
		}
	case "timezone":
		l.Timezone = text
	case "algorithm":
		l.Algorithm, err = limit.ParseAlgorithm(text)
	case "window":
		l.Window, l.Calendar, err = algorithm.ParseWindow(text)
	case "starts":
		l.Starts, err = limit.ParseStarts(text)
	case "on_failure":
		l.OnFailure, err = limit.ParseOnFailure(text)
	case "durability":
		l.Durability, err = limit.ParseDurability(text)
	}
	return err
}

// checkGiven handles what the fields of a CallerLimit do not show, because it has a zero for each field that is left out.
func (p *parser) checkGiven(l *limit.CallerLimit) error {
	for _, field := range []string{"name", "limit"} {
		if !p.has(field) {
			return refuse(field, "is missing; a minimal limit is "+example)
		}
	}
	switch {
	case p.has("window") && p.has("window_s"):
		return refuse("window_s", "is an alternative to window; remove one of them")
	case !p.has("window") && !p.has("window_s") && l.Algorithm != limit.Concurrency:
		return refuse("window_s", "is missing; a minimal limit is "+example)
	case p.has("window_s") && l.Algorithm == limit.Concurrency:
		return refuse("window_s", "does not apply to concurrency; remove it")
	case p.has("burst") && l.Burst == 0 && l.Algorithm == limit.TokenBucket && l.Limit != 0:
		return refuse("burst", "is 0, so the bucket could hold nothing; remove it to make the burst equal to the limit")
	case p.has("burst") && l.Burst == 0 && l.Algorithm == limit.LeakyBucket:
		l.Burst = limit.NoQueue
	}
	return nil
}

func (p *parser) has(field string) bool { return p.given[slices.Index(fields[:], field)] }

// number reads an amount of units. It may come from a customer's record, so no integer is too large.
func number(value string, least int64) (int64, error) {
	n, ok := parseInteger(value)
	if !ok || n < least {
		return 0, &limit.SpecError{Problem: fmt.Sprintf("is %.40s; it must be an integer of at least %d", value, least)}
	}
	return n, nil
}

func integer(value string, least, most int64) (int64, error) {
	n, ok := parseInteger(value)
	if !ok || n < least || n > most {
		return 0, &limit.SpecError{Problem: fmt.Sprintf("is %.40s; it must be an integer from %d to %d", value, least, most)}
	}
	return n, nil
}

// parseInteger reads a valid JSON value that is a whole number in any notation, such as 100, 100.0 or 1e30. The result
// is between -1 and limit.MaxLimit, which a float64 represents exactly.
func parseInteger(value string) (n int64, ok bool) {
	f, err := strconv.ParseFloat(value, 64) // f is infinite after an overflow
	if errors.Is(err, strconv.ErrSyntax) || f != math.Trunc(f) {
		return 0, false
	}
	return int64(min(max(f, -1), limit.MaxLimit)), true
}

func boolean(value string) (bool, error) {
	if value != "true" && value != "false" {
		return false, &limit.SpecError{Problem: fmt.Sprintf("is %.40s; it must be true or false", value)}
	}
	return value == "true", nil
}

// unquote returns the text of a valid JSON value, which must be a string.
func unquote(value string) (string, error) {
	if value[0] != '"' {
		return "", &limit.SpecError{Problem: fmt.Sprintf("is %.40s; it must be a string", value)}
	}
	if !strings.Contains(value, `\`) {
		return value[1 : len(value)-1], nil
	}
	text, err := jsontext.AppendUnquote(nil, value)
	return string(text), err
}

func refuse(field, problem string) error {
	return &limit.InputError{Field: fmt.Sprintf("limit.%.60s", field), Problem: problem}
}
