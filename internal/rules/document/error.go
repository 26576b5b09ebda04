package document

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"sort"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/ringlimit/ringlimit/internal/files/syntax"
)

// Error is a mistake in a document. Its text continues a sentence about the field, or about the document.
type Error struct {
	At        Position
	Field     string // may be empty
	Text      string
	OverLimit bool // the document is too large or too deep, so no other reader should try it
}

func (e *Error) Error() string { return e.Text }

// AsError returns the place and text of an error of this package.
func AsError(err error) *Error {
	if own, ok := errors.AsType[*Error](err); ok {
		return own
	}
	if found, ok := errors.AsType[*syntax.Error](err); ok {
		return &Error{At: found.At, Text: found.Text, OverLimit: found.Cause == syntax.TooDeep}
	}
	return &Error{Text: err.Error()}
}

// IsOverLimit reports whether err refuses a document for its size or depth.
func IsOverLimit(err error) bool { return err != nil && AsError(err).OverLimit }

func isMalformed(err error) bool {
	found, ok := errors.AsType[*syntax.Error](err)
	return ok && found.Cause == syntax.Malformed
}

// explain adds to a syntax error in a file which format the file fails to have.
func explain(text []byte, err error) error {
	if !isMalformed(err) {
		return err
	}
	problem := AsError(err)
	if syntax.LooksLikeJSON(text) {
		problem.Text = "is not JSON: " + problem.Text
	} else {
		problem.Text = "is not YAML: " + problem.Text
	}
	return problem
}

// Join appends a key to the path of a field. It quotes unusual keys, so that an error stays
// on one line.
func Join(field, key string) string {
	plain := func(c rune) bool { return c > ' ' && c < 0x7f && c != '.' && c != '"' }
	if key == "" || len(key) > 128 || strings.ContainsFunc(key, func(c rune) bool { return !plain(c) }) {
		key = fmt.Sprintf("%.64q", key)
	}
	if field == "" {
		return key
	}
	return field + "." + key
}

// libraryPrefix matches the start of an error of the YAML library, whose line number is often that
// of the enclosing block.
var libraryPrefix = regexp.MustCompile(`^yaml: (line \d+: )?`)

// locateLibraryError finds the line of a mistake that only the library sees, such as an unknown
// anchor. It is the last line of the shortest part of the text that causes the same error.
func locateLibraryError(text []byte, err error) error {
	throughLine := func(offset int) []byte {
		rest, _, _ := bytes.Cut(text[offset:], []byte("\n"))
		return text[:offset+len(rest)]
	}
	causes := map[int]bool{} // by the length of the part
	offset := sort.Search(len(text), func(offset int) bool {
		part := throughLine(offset)
		if _, known := causes[len(part)]; !known {
			partErr := yaml.Unmarshal(part, new(yaml.Node))
			causes[len(part)] = partErr != nil && partErr.Error() == err.Error()
		}
		return causes[len(part)]
	})
	const maxMessageBytes = 200 // the library may repeat half the file
	message := libraryPrefix.ReplaceAllString(err.Error(), "")
	if len(message) > maxMessageBytes {
		message = strings.ToValidUTF8(message[:maxMessageBytes], "") + "…"
	}
	return &syntax.Error{
		At:   syntax.Position{Line: bytes.Count(text[:offset], []byte("\n")) + 1, Column: 1},
		Text: message,
	}
}
