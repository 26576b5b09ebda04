package owner

import (
	"math/bits"
	"unsafe"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// A short log is packed into 8 bytes for each stamp, without any loss. The low bits of a word have the cost, and the others
// have the nanoseconds since the oldest stamp. A day takes 47 bits, which leaves room for costs of up to 131,071. A log
// that does not fit is kept as a ring, with 16 bytes for each stamp.

// packing has what it takes to read a packed log. It is kept in the counter's slot.
type packing struct {
	oldest   int64 // the time of the first stamp
	costBits int
	stamps   int
}

// stampsOf returns the stamps in a state's ring buffer. The second part is empty, unless they wrap around its end.
func stampsOf(s *algorithm.State) (older, newer []algorithm.Stamp) {
	length := int64(len(s.Log))
	end := s.B + s.C
	return s.Log[s.B:min(end, length)], s.Log[:max(0, end-length)]
}

// packingOf returns how a log is packed, or false if it cannot be.
func packingOf(s *algorithm.State) (packing, bool) {
	if s.C == 0 || s.C > maxPacked {
		return packing{}, s.C == 0
	}
	older, newer := stampsOf(s)
	var costs, newest int64
	for _, part := range [...][]algorithm.Stamp{older, newer} {
		for _, stamp := range part {
			costs |= stamp.Cost
			newest = stamp.At
		}
	}
	how := packing{oldest: older[0].At, costBits: bits.Len64(uint64(costs)), stamps: int(s.C)}
	return how, how.costBits+bits.Len64(uint64(newest-how.oldest)) <= 64
}

// shapeOf returns the smallest shape for the log of a state, or zero if the state has no log.
func shapeOf(s *algorithm.State) block {
	if len(s.Log) == 0 {
		return 0
	}
	if _, ok := packingOf(s); ok {
		return packedShape(int(s.C))
	}
	return ringShape(int(s.C))
}

// words returns the memory of a packed block.
func (l *logs) words(b block) []uint64 {
	return unsafe.Slice((*uint64)(unsafe.Pointer(&l.at(b)[0])), b.capacity()) // a Stamp is two words
}

// pack writes a log into a packed block.
func (l *logs) pack(b block, how packing, s *algorithm.State) {
	words := l.words(b)[:0]
	older, newer := stampsOf(s)
	for _, part := range [...][]algorithm.Stamp{older, newer} {
		for _, stamp := range part {
			words = append(words, uint64(stamp.At-how.oldest)<<(how.costBits&63)|uint64(stamp.Cost))
		}
	}
}

// unpack reads a packed block into a State, with room for one more stamp. All logs of a partition share one buffer for that.
func (l *logs) unpack(b block, how packing, to *algorithm.State) {
	if l.unpacked == nil {
		l.unpacked = make([]algorithm.Stamp, maxPacked+1)
	}
	shift := how.costBits & 63
	log := l.unpacked[:how.stamps]
	var used int64
	for i, word := range l.words(b)[:len(log)] {
		cost := int64(word & (1<<shift - 1))
		log[i] = algorithm.Stamp{At: how.oldest + int64(word>>shift), Cost: cost}
		used += cost
	}
	to.A, to.B, to.C = used, 0, int64(how.stamps)
	to.Log = l.unpacked
}
