package disk

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// A file is a line of text that says whose it is, and blocks:
//
//	4 bytes  how many bytes follow the checksum
//	4 bytes  their CRC-32C
//	8 bytes  the system's time when the block was written, in Unix nanoseconds
//	4 bytes  how many bytes of counters follow
//	         the counters, each as owner.AppendEntry writes it
//	         the specifications of their rules, each behind its length, a uvarint
//	         the marks of the counters, behind their length as well; see marksTag
//	         the lines of the counters, in the same way; see linesTag
//
// All numbers are little-endian. A block names all its rules: one that is damaged costs no
// counters but its own, and any processor can read it.

const (
	format     = "ringlimit-counters/1"
	maxHead    = 64 << 10
	blockHead  = 4 + 4             // length and checksum
	countersAt = blockHead + 8 + 4 // where the counters begin
	fullBlock  = 256 << 10         // a block is written when it has so many bytes, and whole partitions
	largeBlock = 4 * fullBlock     // … or so many
	maxBlock   = 32 << 20          // one counter with a full log has 10 MB
)

// linesTag begins the lines of a block's counters, each as owner.AppendLines writes them. Older releases skip them as
// a rule that they cannot read.
const linesTag = "lines:"

// head says whose counters are in a file.
type head struct {
	Cluster string `json:"cluster,omitempty"` // its id; empty: it had none yet
	Node    string `json:"node"`
	Boot    string `json:"boot"`
}

func (h head) encode() []byte {
	line, _ := json.Marshal(h) // cannot fail: it has only strings
	return append(append([]byte(format+" "), line...), '\n')
}

// Why a file is not read to its end.
var (
	errCutShort = errors.New("ends in the middle of a block, probably after a crash")
	errLength   = errors.New("has a block with an invalid length")
	errFormat   = fmt.Errorf("does not begin with %q: it was written by a later version or by another program", format)
)

// reader reads one file.
type reader struct {
	from *bufio.Reader
	left int64 // bytes in the file
}

// head reads the first line. A file that was just begun may have none: errCutShort.
func (r *reader) head() (h head, err error) {
	line, err := r.from.ReadSlice('\n')
	r.left -= int64(len(line))
	if text, ok := bytes.CutPrefix(line, []byte(format+" ")); ok && err == nil {
		if err = json.Unmarshal(text, &h); err != nil {
			err = fmt.Errorf("has a damaged first line: %w", err)
		}
		return h, err
	}
	if err == io.EOF && bytes.HasPrefix([]byte(format), line[:min(len(line), len(format))]) {
		return h, errCutShort
	}
	if err != nil && err != io.EOF && err != bufio.ErrBufferFull {
		return h, err
	}
	return h, errFormat
}

// block reads the next block into buf, if that is large enough, and returns what follows its
// checksum, and that. The error is io.EOF behind the last block.
func (r *reader) block(buf []byte) (body []byte, sum uint32, err error) {
	var begin [blockHead]byte
	if r.left < blockHead {
		if r.left == 0 {
			return buf, 0, io.EOF
		}
		return buf, 0, errCutShort
	}
	if _, err := io.ReadFull(r.from, begin[:]); err != nil {
		return buf, 0, err
	}
	r.left -= blockHead
	size := int64(binary.LittleEndian.Uint32(begin[:]))
	switch {
	case size < countersAt-blockHead || size > maxBlock:
		return buf, 0, errLength
	case size > r.left:
		return buf, 0, errCutShort
	}
	r.left -= size
	buf = slices.Grow(buf[:0], int(size))[:size]
	_, err = io.ReadFull(r.from, buf)
	return buf, binary.LittleEndian.Uint32(begin[4:]), err
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// block collects counters until they are written together. The zero block is empty.
type block struct {
	bytes []byte
	rules []*algorithm.Rule
	known map[algorithm.RuleID]struct{} // of rules
	last  *algorithm.Rule               // that was looked up
	count int                           // of counters
	marks []byte
	lines []byte
}

func (b *block) empty() bool { return len(b.bytes) <= countersAt }

func (b *block) full() bool { return len(b.bytes) >= fullBlock }

func (b *block) large() bool { return len(b.bytes)+len(b.lines) >= largeBlock }

// add appends a counter.
func (b *block) add(e *owner.Entry) {
	if len(b.bytes) == 0 {
		b.bytes = append(b.bytes, make([]byte, countersAt)...)
	}
	b.bytes = owner.AppendEntry(b.bytes, e)
	if e.Mark.Returned > 0 {
		b.marks = appendMark(b.marks, b.count, e.Mark)
	}
	b.lines = owner.AppendLines(b.lines, e)
	b.count++
	if e.Rule == b.last {
		return
	}
	b.last = e.Rule
	rule := e.Rule.WithoutNominal()
	if _, known := b.known[rule.ID()]; !known {
		if b.known == nil {
			b.known = map[algorithm.RuleID]struct{}{}
		}
		b.known[rule.ID()] = struct{}{}
		b.rules = append(b.rules, rule)
	}
}

// seal completes the block, whose bytes are good until reset.
func (b *block) seal(wall int64) []byte {
	counters := len(b.bytes) - countersAt
	for _, r := range b.rules {
		spec := algorithm.EncodeSpec(r.Spec)
		b.bytes = binary.AppendUvarint(b.bytes, uint64(len(spec)))
		b.bytes = append(b.bytes, spec...)
	}
	b.bytes = binary.AppendUvarint(b.bytes, uint64(len(marksTag)+len(b.marks)))
	b.bytes = append(b.bytes, marksTag...)
	b.bytes = append(b.bytes, b.marks...)
	if owner.HasLines(b.lines) {
		b.bytes = binary.AppendUvarint(b.bytes, uint64(len(linesTag)+len(b.lines)))
		b.bytes = append(b.bytes, linesTag...)
		b.bytes = append(b.bytes, b.lines...)
	}
	body := b.bytes[blockHead:]
	binary.LittleEndian.PutUint64(body, uint64(wall))
	binary.LittleEndian.PutUint32(body[8:], uint32(counters))
	binary.LittleEndian.PutUint32(b.bytes, uint32(len(body)))
	binary.LittleEndian.PutUint32(b.bytes[4:], crc32.Checksum(body, castagnoli))
	return b.bytes
}

func (b *block) reset() {
	b.bytes, b.rules, b.last = b.bytes[:0], b.rules[:0], nil
	b.count, b.marks, b.lines = 0, b.marks[:0], b.lines[:0]
	clear(b.known)
	if cap(b.bytes) > 2*largeBlock { // a long log was in it
		b.bytes = nil
	}
}
