// Package textfile decodes text files as people save them: with or without a byte-order mark,
// in UTF-8, or in UTF-16 with a mark.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

var (
	errUTF32    = errors.New("is UTF-32; save it as UTF-8")
	errUnmarked = errors.New("is UTF-16 without a byte-order mark, or is not text; save it as UTF-8")
	errCut      = errors.New("starts as UTF-16 but contains invalid data; save it as UTF-8")
)

// Decode returns the text in UTF-8, without a byte-order mark. Invalid UTF-8 stays as it is, so
// that the parser of the text can report its place. The error says what the file is, and how to
// save it. Text that is UTF-8 already is not copied.
func Decode(data []byte) ([]byte, error) {
	if err := checkSupported(data); err != nil {
		return nil, err
	}
	if !hasUTF16Mark(data) {
		return bytes.TrimLeft(data, "\ufeff"), nil // there may be several marks, from scripts that add one
	}
	text, _, err := transform.Bytes(newDecoder(), data)
	if err != nil || bytes.ContainsRune(text, utf8.RuneError) {
		return nil, errCut
	}
	return text, nil
}

// NewReader is Decode for a text of any length. What is invalid in UTF-16 becomes U+FFFD.
func NewReader(r io.Reader) (io.Reader, error) {
	b := bufio.NewReader(r)
	start, _ := b.Peek(4)
	if err := checkSupported(start); err != nil {
		return nil, err
	}
	return transform.NewReader(b, newDecoder()), nil
}

func newDecoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// checkSupported refuses the encodings that the decoder would misread without an error. Zero bytes give them away. A text
// that starts with nothing but zeros passes, because a log does after it was truncated.
func checkSupported(data []byte) error {
	start := data[:min(len(data), 4)]
	switch {
	case bytes.IndexByte(start, 0) < 0, string(start) == "\x00\x00\x00\x00":
		return nil
	case bytes.HasPrefix(start, []byte("\x00\x00")), bytes.HasSuffix(start, []byte("\x00\x00")):
		return errUTF32
	case hasUTF16Mark(start):
		return nil
	}
	return errUnmarked
}

// InvalidUTF8 returns the place of the first byte that is not UTF-8, by its line and character, both from
// 1. It returns 0 if there is none.
func InvalidUTF8(text []byte) (line, column int) {
	if utf8.Valid(text) {
		return 0, 0
	}
	for line, column = 1, 1; ; column++ {
		c, size := utf8.DecodeRune(text)
		if c == utf8.RuneError && size <= 1 {
			return line, column
		}
		if c == '\n' {
			line, column = line+1, 0
		}
		text = text[size:]
	}
}
