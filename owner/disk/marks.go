package disk

import (
	"encoding/binary"
	"errors"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// marksTag begins the marks of a block. They stand among its rules.
// Each record is six varints: the index of its counter in the block, and the first five fields
// of algorithm.Mark. A block without the tag was written by a version without marks.
//
// A mark with a reset has an extra record before its own, in which Returned is 0 and Last is the time of the
// reset.
const marksTag = "marks:"

var errBadMark = errors.New("a mark is truncated, or belongs to no counter")

func appendMark(b []byte, index int, m algorithm.Mark) []byte {
	if m.HasReset {
		b = appendMarkRecord(b, index, algorithm.Mark{Last: m.ResetAt})
	}
	return appendMarkRecord(b, index, m)
}

func appendMarkRecord(b []byte, index int, m algorithm.Mark) []byte {
	for _, n := range [...]int64{int64(index), m.Life, m.Returned, m.Peak, m.Until, m.Last} {
		b = binary.AppendVarint(b, n)
	}
	return b
}

// readMarks gives the entries of a block their marks.
func readMarks(b []byte, entries []owner.Entry) error {
	for len(b) > 0 {
		var index int64
		var m algorithm.Mark
		for _, field := range [...]*int64{&index, &m.Life, &m.Returned, &m.Peak, &m.Until, &m.Last} {
			n, size := binary.Varint(b)
			if size <= 0 {
				return errBadMark
			}
			*field, b = n, b[size:]
		}
		if index < 0 || index >= int64(len(entries)) {
			return errBadMark
		}
		mark := &entries[index].Mark
		if m.Returned == 0 {
			mark.ResetAt, mark.HasReset = m.Last, true
			continue
		}
		m.ResetAt, m.HasReset = mark.ResetAt, mark.HasReset
		*mark = m
	}
	return nil
}
