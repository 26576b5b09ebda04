package algorithm

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/ringlimit/ringlimit/limit"
)

// A Shipped is encoded as a byte that says which parts follow, one bit for each, and these
// parts as varints.
//
//	bit 0  A, zigzag
//	bit 1  B
//	bit 2  C
//	bit 3  Log: the number of stamps, and for each by how much it is younger than
//	       the one before (the first: its age) and its cost
//
// The other bits are for later versions. A node that does not know them refuses the counter.
const (
	wireA = 1 << iota
	wireB
	wireC
	wireLog
	wireAll = wireA | wireB | wireC | wireLog
)

var errBadShipped = errors.New("a transferred counter is truncated, invalid, or of an unknown version")

// AppendShipped appends the encoding of w, which must come from Ship or ShipEnded.
func AppendShipped(dst []byte, w *Shipped) []byte {
	head := len(dst)
	dst = append(dst, 0)
	if w.A != 0 {
		dst[head] |= wireA
		dst = binary.AppendVarint(dst, w.A)
	}
	if w.B != 0 {
		dst[head] |= wireB
		dst = binary.AppendUvarint(dst, uint64(w.B))
	}
	if w.C != 0 {
		dst[head] |= wireC
		dst = binary.AppendUvarint(dst, uint64(w.C))
	}
	if len(w.Log) > 0 {
		dst[head] |= wireLog
		dst = appendLog(dst, w.Log)
	}
	return dst
}

func appendLog(dst []byte, log []Stamp) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(log)))
	dst = binary.AppendUvarint(dst, uint64(log[0].At))
	for i, e := range log {
		if i > 0 {
			dst = binary.AppendUvarint(dst, uint64(log[i-1].At-e.At))
		}
		dst = binary.AppendUvarint(dst, uint64(e.Cost))
	}
	return dst
}

// CutShipped decodes the Shipped at the beginning of b, and returns the rest. The Shipped
// shares no memory with b, and its size is proportional to that of b. CutShipped does not check
// whether the values are valid; [Rule.Receive] accepts any.
func CutShipped(b []byte, w *Shipped) (rest []byte, err error) {
	*w = Shipped{}
	if len(b) == 0 || b[0]&^wireAll != 0 {
		return nil, errBadShipped
	}
	c := decoder{rest: b[1:]}
	if b[0]&wireA != 0 {
		w.A = c.signed()
	}
	if b[0]&wireB != 0 {
		w.B = c.number()
	}
	if b[0]&wireC != 0 {
		w.C = c.number()
	}
	if b[0]&wireLog != 0 {
		w.Log = c.log()
	}
	if c.bad {
		*w = Shipped{}
		return nil, errBadShipped
	}
	return c.rest, nil
}

// decoder reads numbers until one is invalid.
type decoder struct {
	rest []byte
	bad  bool
}

func (c *decoder) number() int64 {
	v, n := binary.Uvarint(c.rest)
	return c.cut(int64(v), n, v <= math.MaxInt64)
}

func (c *decoder) signed() int64 {
	v, n := binary.Varint(c.rest)
	return c.cut(v, n, true)
}

func (c *decoder) cut(v int64, n int, ok bool) int64 {
	if c.bad = c.bad || n <= 0 || !ok; c.bad {
		return 0
	}
	c.rest = c.rest[n:]
	return v
}

func (c *decoder) log() []Stamp {
	n := c.number()
	// A stamp has at least two bytes.
	if c.bad = c.bad || n < 1 || n > limit.MaxLogLimit || n > int64(len(c.rest)/2); c.bad {
		return nil
	}
	log := make([]Stamp, n)
	for i := range log {
		at := c.number()
		if i > 0 {
			at = log[i-1].At - at
		}
		log[i] = Stamp{at, c.number()}
		if c.bad = c.bad || at < 0; c.bad {
			return nil
		}
	}
	return log
}
