package replicated

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"iter"

	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// The file's entries are encoded and decoded one at a time, because package json would need several times the size of
// the file for the whole array.

// entryJSON is an entry in the file. The body is a string, so that not a byte of
// it changes.
type entryJSON struct {
	Kind  schema.EntityKind `json:"kind"`
	Name  string            `json:"name"`
	Count uint64            `json:"count"`
	Node  string            `json:"node"`
	Body  *string           `json:"body"` // null: deleted
}

// packedEntries yields the entries in the form in which they are stored.
func packedEntries[F Format](entries []Entry[F]) iter.Seq[Entry[F]] {
	return func(yield func(Entry[F]) bool) {
		for _, e := range entries {
			if !yield(e.packed()) {
				return
			}
		}
	}
}

// encodeMore returns entries as they are inserted at the end of the array.
func encodeMore[F Format](entries []Entry[F]) []byte {
	var array bytes.Buffer
	_ = Encode(&array, packedEntries(entries)) // a Buffer does not fail
	more := bytes.TrimSuffix(array.Bytes(), []byte(ArrayEnd))
	more[0] = ',' // in place of the opening bracket
	return more
}

// Encode writes one JSON array with a line for each entry of the lists. The entries must be packed.
func Encode[F Format](w io.Writer, lists ...iter.Seq[Entry[F]]) error {
	var line bytes.Buffer
	enc := json.NewEncoder(&line)
	enc.SetEscapeHTML(false)
	var j entryJSON
	var body string
	before, end := "[\n", "[\n]\n"
	for _, list := range lists {
		for e := range list {
			j = entryJSON{e.Name.Kind, e.Name.Name, e.Version.Count, e.Version.Node, nil}
			if e.Body != nil {
				body = string(e.Body)
				j.Body = &body
			}
			line.Reset()
			line.WriteString(before)
			_ = enc.Encode(&j) // strings and numbers only
			if _, err := w.Write(line.Bytes()[:line.Len()-len("\n")]); err != nil {
				return err
			}
			before, end = ",\n", ArrayEnd
		}
	}
	_, err := io.WriteString(w, end)
	return err
}

var errNotAnArray = errors.New("it is not one JSON array")

// Decode returns the entries of a JSON array.
func Decode[F Format](content []byte) ([]Entry[F], error) {
	dec := json.NewDecoder(bytes.NewReader(content))
	first, err := dec.Token()
	if err != nil {
		return nil, err
	}
	var entries []Entry[F]
	switch first {
	case nil: // an empty list
	case json.Delim('['):
		lines := bytes.Count(content, []byte("}\n")) + bytes.Count(content, []byte("},\n"))
		if entries, err = decodeItems[F](dec, lines); err != nil {
			return nil, err
		}
	default:
		return nil, errNotAnArray
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, errNotAnArray
	}
	return entries, nil
}

// decodeItems reads the rest of an array, which probably has this many items.
func decodeItems[F Format](dec *json.Decoder, expected int) ([]Entry[F], error) {
	entries := make([]Entry[F], 0, min(expected, maxFileEntries))
	var j entryJSON
	var previous Entry[F]
	for dec.More() {
		j = entryJSON{}
		if err := dec.Decode(&j); err != nil {
			return nil, err
		}
		e := Entry[F]{Name: schema.EntityName{Kind: j.Kind, Name: j.Name}, Version: Version{j.Count, j.Node}}
		if j.Body != nil {
			e.Body = []byte(*j.Body)
		}
		if err := e.Check(); err != nil {
			return nil, err
		}
		previous = Share(e, previous)
		entries = append(entries, previous)
	}
	if _, err := dec.Token(); err != nil {
		return nil, errNotAnArray
	}
	return entries, nil
}
