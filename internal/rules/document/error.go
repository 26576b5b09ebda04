package document

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// Error is a mistake in a document, in YAML or JSON.
type Error = yamlfile.Error

// AsError returns the place and text of an error of this package.
func AsError(err error) *Error {
	if own, ok := errors.AsType[*Error](err); ok {
		return own
	}
	return &Error{Text: err.Error()}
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
