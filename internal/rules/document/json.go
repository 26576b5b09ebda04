package document

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

const jsonSpace = " \t\r\n"

// ParseJSON returns the only value of a JSON text that has at most maxValues keys and values. A mapping
// keeps its duplicate keys.
func ParseJSON(data []byte, maxValues int) (*Value, error) {
	if err := CheckJSONSize(data, maxValues); err != nil {
		return nil, err
	}
	j := newJSONReader(data, maxTreeDepth)
	v, err := j.value()
	if err = j.finish(err, "is not a single JSON value"); err != nil {
		return nil, err
	}
	return v, nil
}

// CheckJSONSize refuses a JSON text with more than maxValues keys and values.
func CheckJSONSize(data []byte, maxValues int) error {
	if mostValues(data) > maxValues && countValues(new(jsontext.Decoder), data, maxValues) > maxValues {
		return yamlfile.TooManyValues(Position{Line: 1, Column: 1}, "", maxValues)
	}
	return nil
}

// mostValues quickly bounds the keys and values of a JSON text. Each but the first follows a punctuation mark.
func mostValues(data []byte) int {
	most := 1
	for _, mark := range []byte("{[,:") {
		most += bytes.Count(data, []byte{mark})
	}
	return most
}

// CheckJSON reports whether a text starts as a JSON object does. If so, the error is its first mistake.
func CheckJSON(text []byte) (meant bool, err error) {
	rest, ok := bytes.CutPrefix(bytes.TrimLeft(text, jsonSpace), []byte("{"))
	rest = bytes.TrimLeft(rest, jsonSpace)
	if !ok || len(rest) == 0 || rest[0] != '"' && rest[0] != '}' {
		return false, nil
	}
	j := newJSONReader(text, maxJSONFileDepth)
	_, err = j.dec.ReadToken()
	for err == nil && j.dec.StackDepth() > 0 {
		_, err = j.dec.ReadToken()
		err = cmp.Or(err, j.checkDepth())
	}
	return true, j.finish(err, "is not JSON")
}

// countValues counts the keys and values of the first value in data, up to a mistake or one more than most.
func countValues(dec *jsontext.Decoder, data []byte, most int) (n int) {
	dec.Reset(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true))
	for n == 0 || n <= most && dec.StackDepth() > 0 {
		token, err := dec.ReadToken()
		if err != nil {
			break
		}
		if token.Kind() != '}' && token.Kind() != ']' {
			n++
		}
	}
	return n
}

// jsonReader makes values of the tokens of a JSON text.
type jsonReader struct {
	text     []byte
	dec      *jsontext.Decoder
	maxDepth int

	offset int      // the latest offset whose position was needed
	at     Position // that position
}

func newJSONReader(text []byte, maxDepth int) *jsonReader {
	dec := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true)) // it reads a Buffer in place
	return &jsonReader{text: text, dec: dec, maxDepth: maxDepth, at: Position{Line: 1, Column: 1}}
}

// rest returns the text from the next value on.
func (j *jsonReader) rest() []byte {
	return bytes.TrimLeft(j.text[j.dec.InputOffset():], jsonSpace+":,")
}

// position counts on from the previous offset, so that a long line is counted once and not for each of its tokens.
func (j *jsonReader) position(offset int) Position {
	passed := j.text[j.offset:max(offset, j.offset)]
	j.offset += len(passed)
	if last := bytes.LastIndexByte(passed, '\n'); last >= 0 {
		j.at = Position{Line: j.at.Line + bytes.Count(passed, []byte("\n")), Column: 1}
		passed = passed[last+1:]
	}
	j.at.Column += utf8.RuneCount(passed)
	return j.at
}

func (j *jsonReader) checkDepth() error {
	if j.dec.StackDepth() > j.maxDepth {
		return yamlfile.TooDeep(j.position(int(j.dec.InputOffset())-1), j.maxDepth)
	}
	return nil
}

var jsonKinds = [...]Kind{'n': Null, 't': Bool, 'f': Bool, '0': Int, '"': Text, '[': List, '{': Mapping}

// start reads a scalar, or the opening bracket of a list or mapping, into v.
func (j *jsonReader) start(v *Value) error {
	offset := len(j.text) - len(j.rest())
	token, err := j.dec.ReadToken()
	if err != nil {
		return err
	}
	v.Kind, v.At = jsonKinds[token.Kind()], j.position(offset)
	if v.Kind == Bool || v.Kind == Int || v.Kind == Text {
		v.Text = token.String()
	}
	if v.Kind == Int && strings.ContainsAny(v.Text, ".eE") {
		v.Kind = Fraction
	}
	return j.checkDepth()
}

// entries calls read for each entry of a value that has been started. It must read the entry's value.
func (j *jsonReader) entries(v *Value, read func(entry Member) error) error {
	if v.Kind != List && v.Kind != Mapping {
		return nil
	}
	for next := j.dec.PeekKind(); next != '}' && next != ']'; next = j.dec.PeekKind() {
		var key Value
		if v.Kind == Mapping {
			if err := j.start(&key); err != nil {
				return err
			}
		}
		if err := read(Member{Key: key.Text, At: key.At}); err != nil {
			return err
		}
	}
	_, err := j.dec.ReadToken()
	return err
}

// value reads the next value as a whole.
func (j *jsonReader) value() (*Value, error) {
	v := new(Value)
	if err := j.start(v); err != nil {
		return nil, err
	}
	return v, j.entries(v, func(entry Member) (err error) {
		entry.Value, err = j.value()
		v.add(entry)
		return err
	})
}

// finish checks that the text ends after its value, and gives a mistake its place and the verdict.
func (j *jsonReader) finish(err error, verdict string) error {
	offset := len(j.text) - len(bytes.TrimLeft(j.text[j.dec.InputOffset():], jsonSpace))
	if _, placed := errors.AsType[*Error](err); placed || err == nil && offset == len(j.text) {
		return err
	}
	if err == nil {
		err = errors.New("has extra data after the JSON value")
	}
	if syntactic, ok := errors.AsType[*jsontext.SyntacticError](err); ok && syntactic.Err != nil {
		offset, err = int(syntactic.ByteOffset), syntactic.Err
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		offset = len(bytes.TrimRight(j.text, jsonSpace))
		err = errors.New("the text ends too early; a closing bracket or quote may be missing")
	}
	return &Error{At: j.position(min(offset, len(j.text))), Text: fmt.Sprintf("%s: %.200s", verdict, err)}
}
