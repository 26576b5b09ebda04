package yamlfile

import (
	"fmt"

	"go.yaml.in/yaml/v4"
)

// Position is a line and a column in characters, both counted from 1. The zero Position is unknown.
type Position struct{ Line, Column int }

// PositionOf returns where a node starts.
func PositionOf(n *yaml.Node) Position { return Position{n.Line, n.Column} }

// Error is a mistake in a document. Its text continues a sentence about the field, or about the document.
type Error struct {
	At         Position
	Field      string // may be empty
	Text       string
	Unfinished bool // the text ends inside quotes or brackets
}

func (e *Error) Error() string { return fmt.Sprintf("%d:%d: %s", e.At.Line, e.At.Column, e.Text) }

// TooDeep returns the error for a list or mapping that is nested too deeply.
func TooDeep(at Position, most int) *Error {
	return &Error{At: at, Text: fmt.Sprintf("is nested more than %d levels deep", most)}
}

// TooManyValues returns the error for a field or document with too many keys and values.
func TooManyValues(at Position, field string, most int) *Error {
	return &Error{At: at, Field: field, Text: fmt.Sprintf("has more than %d keys and values", most)}
}
