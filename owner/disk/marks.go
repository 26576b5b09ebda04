package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/files/wholefile"
	"github.com/ringlimit/ringlimit/owner"
)

// marksTag begins the marks of a block. They stand among its rules, where version 0.2.0 skips them as a rule
// that it cannot read. Each record is six varints: the index of its counter in the block, and the first five fields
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

// voidName is a file beside the log. It has the last time at which a version without marks ran in the
// cluster; see owner.Table.VoidMarks.
const voidName = "marks-void"

// readVoid tells the table what the file says. If the file cannot be read, all marks so far are void.
func (l *loader) readVoid() {
	text, err := os.ReadFile(filepath.Join(l.dir, voidName))
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	var wall time.Time
	if err == nil {
		wall, err = time.Parse(time.RFC3339Nano, strings.TrimSpace(string(text)))
	}
	if err != nil {
		l.cfg.Logger.Warn("cannot read when an older version last ran; earlier refunds may be undone", "error", err)
		l.cfg.Table.VoidMarks(l.now)
		return
	}
	l.voidUntil = min(l.now, wall.UnixNano()+l.offset)
	l.cfg.Table.VoidMarks(l.voidUntil)
}

// writeVoid updates the file if the table knows of a later time.
func (d *Disk) writeVoid() error {
	now := d.cfg.Now()
	until := d.cfg.Table.MarksVoidUntil(now)
	if until <= d.voidUntil {
		return nil
	}
	wall := time.Unix(0, d.wall()-(now-until)).UTC()
	err := wholefile.Rewrite(filepath.Join(d.dir, voidName), func(file io.Writer) error {
		_, err := fmt.Fprintln(file, wall.Format(time.RFC3339Nano))
		return err
	})
	if err != nil {
		return err
	}
	d.voidUntil = until
	return nil
}
