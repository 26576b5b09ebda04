package rules

import (
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// jsonReader converts JSON text to values. It reads tokens, because a decoder would not keep
// how numbers were written.
type jsonReader struct {
	dec    *jsontext.Decoder
	data   []byte
	offset int // of the position in data
	at     position
}

// maxTreeDepth bounds the nesting of JSON and of domains, each of whose levels takes two.
const maxTreeDepth = 300

var (
	errTooDeep  = errors.New("is nested too deep")
	errTrailing = errors.New("goes on behind its end")
)

// isJSON reports whether the text is JSON; it may have duplicate keys. JSON is also YAML, but
// the JSON parser is much faster.
func isJSON(data []byte) bool {
	dec := jsontext.NewDecoder(bytes.NewReader(data), jsontext.AllowDuplicateNames(true))
	if dec.PeekKind() != '{' || dec.SkipValue() != nil {
		return false
	}
	_, err := dec.ReadToken()
	return err == io.EOF
}

// parseJSON returns the text's only value, or reports what is wrong. Duplicate keys are left
// for entries to report.
func (r *reader) parseJSON(data []byte) *value {
	j := &jsonReader{
		dec:  jsontext.NewDecoder(bytes.NewReader(data), jsontext.AllowDuplicateNames(true)),
		data: data, at: position{1, 1},
	}
	v, err := j.value(0)
	if err == nil {
		if _, err = j.dec.ReadToken(); err == io.EOF {
			return v
		}
		err = errTrailing
	}
	j.advance(max(j.offset, int(j.dec.InputOffset()))) // next may have passed blanks after the last token
	r.report(j.at, "", "is not one JSON value here: %s", clip(syntaxText(err), maxSyntaxBytes))
	return nil
}

// syntaxText returns the error without its position, which the problem has already.
func syntaxText(err error) string {
	var syntax *jsontext.SyntacticError
	if errors.As(err, &syntax) && syntax.Err != nil {
		return syntax.Err.Error()
	}
	return err.Error()
}

func (j *jsonReader) value(depth int) (*value, error) {
	if depth > maxTreeDepth {
		return nil, errTooDeep
	}
	v := &value{at: j.next()}
	token, err := j.dec.ReadToken()
	if err != nil {
		return nil, err
	}
	switch token.Kind() {
	case '{':
		v.kind = mappingValue
		return v, j.members(v, depth)
	case '[':
		v.kind = listValue
		return v, j.items(v, depth)
	case 'n':
		v.kind = nullValue
	case 't', 'f':
		v.kind, v.text = boolValue, token.String()
	case '"':
		v.kind, v.text = textValue, token.String()
	default:
		v.kind, v.text = numberKind(token.String()), token.String()
	}
	return v, nil
}

func numberKind(digits string) valueKind {
	for _, c := range digits {
		if c != '-' && (c < '0' || c > '9') {
			return fractionValue
		}
	}
	return intValue
}

func (j *jsonReader) members(v *value, depth int) error {
	for j.dec.PeekKind() != '}' {
		at := j.next()
		key, err := j.dec.ReadToken()
		if err != nil {
			return err
		}
		m := member{key: key.String(), at: at}
		if m.value, err = j.value(depth + 1); err != nil {
			return err
		}
		v.members = append(v.members, m)
	}
	_, err := j.dec.ReadToken()
	return err
}

func (j *jsonReader) items(v *value, depth int) error {
	for j.dec.PeekKind() != ']' {
		item, err := j.value(depth + 1)
		if err != nil {
			return err
		}
		v.items = append(v.items, item)
	}
	_, err := j.dec.ReadToken()
	return err
}

// next moves to the next token, and returns its place.
func (j *jsonReader) next() position {
	start := int(j.dec.InputOffset())
	for start < len(j.data) && bytes.IndexByte([]byte(" \t\r\n,:"), j.data[start]) >= 0 {
		start++
	}
	j.advance(start)
	return j.at
}

// advance moves on to an offset. It counts columns from the last place, so that a long line is
// not counted again for each token.
func (j *jsonReader) advance(to int) {
	passed := j.data[j.offset:to]
	j.offset = to
	if i := bytes.LastIndexByte(passed, '\n'); i >= 0 {
		j.at.line += bytes.Count(passed, []byte("\n"))
		j.at.column, passed = 1, passed[i+1:]
	}
	j.at.column += utf8.RuneCount(passed)
}
