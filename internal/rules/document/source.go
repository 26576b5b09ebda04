package document

import (
	"bytes"
	"sort"
)

// Source is the text of a file. It finds lines by number, for messages.
type Source struct {
	Text  []byte
	marks []lineMark // made on first use
}

// lineMark is the start of a line. Every other line starts at most markDistance after a mark.
type lineMark struct{ number, offset int }

const markDistance = 1024

// Line returns a line, unless it does not exist or has more than maxBytes.
func (s *Source) Line(number, maxBytes int) (line string, ok bool) {
	if s.Text == nil {
		return "", false
	}
	if s.marks == nil {
		s.marks = markLines(s.Text)
	}
	after := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].number > number })
	mark := s.marks[after-1]
	rest := s.Text[mark.offset:]
	for range number - mark.number {
		_, rest, ok = bytes.Cut(rest, []byte("\n"))
		if !ok {
			return "", false
		}
	}
	text, _, _ := bytes.Cut(rest[:min(len(rest), maxBytes+1)], []byte("\n"))
	return string(bytes.TrimRight(text, "\r")), len(text) <= maxBytes
}

func markLines(text []byte) []lineMark {
	marks := []lineMark{{number: 1}}
	next := marks[0]
	for line := range bytes.Lines(text) {
		if next.offset-marks[len(marks)-1].offset > markDistance {
			marks = append(marks, next)
		}
		next = lineMark{next.number + 1, next.offset + len(line)}
	}
	return marks
}
