package replicated

import "fmt"

// Limits of the file. It may hold as many superseded entries as current ones.
const (
	maxFileEntries = 2 * MaxEntries
	maxFileText    = 2 * (MaxBytes + MaxEntries*entryOverhead) // bytes in all strings
	maxFileBytes   = 6*MaxBytes + MaxEntries*256               // JSON may escape a byte by six
)

// screen refuses a file whose JSON is over a limit. It sees the file in pieces and keeps none of
// them, so such a file is never loaded into memory. The syntax is left to the decoder.
type screen struct {
	depth    int
	commas   int // between entries
	text     int // bytes in all strings
	length   int // of the current string
	inString bool
	escaped  bool // the last byte began an escape
	digits   int  // of a \u escape, yet to come
}

// Write implements io.Writer.
func (s *screen) Write(piece []byte) (int, error) {
	for _, c := range piece {
		if s.inString {
			s.readString(c)
			continue
		}
		switch c {
		case '"':
			s.inString, s.length = true, 0
		case '[', '{':
			s.depth++
		case ']', '}':
			s.depth--
		case ',':
			if s.depth == 1 {
				s.commas++
			}
		}
	}
	return len(piece), s.problem()
}

func (s *screen) readString(c byte) {
	switch {
	case s.digits > 0:
		s.digits--
	case s.escaped:
		s.escaped = false
		if c == 'u' {
			s.digits = 4
		}
	case c == '"':
		s.inString = false
	default:
		s.escaped = c == '\\'
		s.length++
		s.text++
	}
}

// maxDepth is the nesting that encoding/json accepts.
const maxDepth = 10_000

func (s *screen) problem() error {
	switch {
	case s.commas >= maxFileEntries:
		return fmt.Errorf("it has more than %d entries", maxFileEntries)
	case s.length > MaxBody:
		return fmt.Errorf("it has a string of more than %d bytes", MaxBody)
	case s.text > maxFileText:
		return fmt.Errorf("its entries have more than %d bytes", maxFileText)
	case s.depth > maxDepth:
		return fmt.Errorf("it is nested more than %d levels deep", maxDepth)
	}
	return nil
}
