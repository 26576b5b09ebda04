package rules

import (
	"bytes"
	"sort"
	"unicode/utf8"
)

// source is the text of a file. It finds lines by number, for messages.
type source struct {
	text  []byte
	marks []lineMark // made on first use
}

// lineMark is the start of a line. Every other line starts at most markDistance after a mark.
type lineMark struct{ number, offset int }

const markDistance = 1024

// shortLine returns a line, unless it does not exist or is far too long to show.
func (s *source) shortLine(number int) (line string, ok bool) {
	if s.text == nil {
		return "", false
	}
	if s.marks == nil {
		s.marks = markLines(s.text)
	}
	after := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].number > number })
	mark := s.marks[after-1]
	rest := s.text[mark.offset:]
	for range number - mark.number {
		_, rest, ok = bytes.Cut(rest, []byte("\n"))
		if !ok {
			return "", false
		}
	}
	const longest = utf8.UTFMax * maxSourceColumns
	text, _, _ := bytes.Cut(rest[:min(len(rest), longest+1)], []byte("\n"))
	return string(bytes.TrimRight(text, "\r")), len(text) <= longest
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
