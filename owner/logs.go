package owner

import (
	"math/bits"
	"unsafe"

	"github.com/ringlimit/ringlimit/internal/algorithm"
)

// logs holds the logs of a partition's counters, each in a block. The blocks of a class have the same size, and stand
// without gaps: when one is freed, the last moves into its place. So memory shrinks as counters go, and no free list can
// fragment.
//
// A block is either packed (see packedlog.go), or is a ring buffer that the algorithm changes in place.
type logs struct {
	classes  []class
	unpacked []algorithm.Stamp // the buffer for the packed log that was read last
}

// class keeps its blocks in chunks, because one large array would have to be
// copied whole to grow.
type class struct {
	chunks []chunk
	blocks int // that are in use
}

type chunk struct {
	stamps   []algorithm.Stamp
	counters []ID // the counter of each block
}

// A block has its class in the low half, and its index within the class in the high half. The zero block is no log.
// A block's *shape* is the first block of its class.
type block uint64

// The packed classes come first, with room for 4, 8, 12, 16 and 20 stamps. The rings have room for 4, 8, 16 and so on.
const (
	noClass     = 0
	firstPacked = 1
	firstRing   = firstPacked + maxPacked/minStamps

	minStamps = 4 // no log is shortened further, so that its error stays within half of its usage
	maxPacked = algorithm.MaxExact
)

const (
	stampSize = int64(unsafe.Sizeof(algorithm.Stamp{}))
	idSize    = int64(unsafe.Sizeof(ID{}))
	chunkSize = int64(unsafe.Sizeof(chunk{}))
)

func newBlock(class, index int) block { return block(index)<<32 | block(class) }

// packedShape returns the smallest packed shape for so many stamps.
func packedShape(stamps int) block { return block(firstPacked + (max(stamps, 1)-1)/minStamps) }

// ringShape returns the smallest ring for so many stamps.
func ringShape(stamps int) block {
	return block(firstRing + bits.Len(uint((max(stamps, 1)-1)/minStamps)))
}

func largerShape(a, b block) block {
	if a.size() < b.size() {
		a = b
	}
	return block(a.class())
}

func (b block) class() int     { return int(uint32(b)) }
func (b block) index() int     { return int(b >> 32) }
func (b block) isPacked() bool { return b != 0 && b.class() < firstRing }

// capacity returns how many stamps the block has room for.
func (b block) capacity() int {
	if b.class() < firstRing {
		return b.class() * minStamps
	}
	return minStamps << (b.class() - firstRing)
}

// size returns how much memory the block takes, in units of stampSize.
func (b block) size() int {
	if b.isPacked() {
		return b.capacity() / 2
	}
	return b.capacity()
}

// shared returns how many blocks of b's class share a chunk, as a power of two. Chunks are small, because each of 1,024
// partitions has a partly used chunk for each class.
func (b block) shared() int {
	switch size := b.size(); {
	case size <= 32:
		return 2
	case size == 64:
		return 1
	}
	return 0
}

func (b block) chunkBytes() int64 {
	return chunkSize + (stampSize*int64(b.size())+idSize)<<b.shared()
}

// locate returns the chunk that has a block, and the block's position in it.
func (l *logs) locate(b block) (*chunk, int) {
	shared := b.shared()
	return &l.classes[b.class()].chunks[b.index()>>shared], b.index() & (1<<shared - 1)
}

// at returns the memory of a block. An append to it cannot reach the next block.
func (l *logs) at(b block) []algorithm.Stamp {
	if b == 0 {
		return nil
	}
	c, i := l.locate(b)
	size := b.size()
	return c.stamps[i*size : (i+1)*size : (i+1)*size]
}

// counter returns the counter that has a block.
func (l *logs) counter(b block) *ID {
	c, i := l.locate(b)
	return &c.counters[i]
}

// last returns the last block of a class, or false if the class has none.
func (l *logs) last(class int) (block, bool) {
	if class >= len(l.classes) || l.classes[class].blocks == 0 {
		return 0, false
	}
	return newBlock(class, l.classes[class].blocks-1), true
}

// longestClass returns the class of the longest logs, or noClass if no log can be shortened.
func (l *logs) longestClass() int {
	for class := len(l.classes) - 1; class > firstPacked; class-- {
		if l.classes[class].blocks > 0 && class != firstRing {
			return class
		}
	}
	return noClass
}

// need returns how many bytes allocate would take for a block of that shape.
func (l *logs) need(shape block) int64 {
	if shape == 0 {
		return 0
	}
	if k := shape.class(); k < len(l.classes) && l.classes[k].blocks < len(l.classes[k].chunks)<<shape.shared() {
		return 0
	}
	return shape.chunkBytes()
}

// allocate returns a block of the given shape for a counter.
func (l *logs) allocate(id ID, shape block) block {
	if shape == 0 {
		return 0
	}
	for len(l.classes) <= shape.class() {
		l.classes = append(l.classes, class{})
	}
	c := &l.classes[shape.class()]
	if l.need(shape) > 0 {
		blocks := 1 << shape.shared()
		c.chunks = append(c.chunks, chunk{make([]algorithm.Stamp, blocks*shape.size()), make([]ID, blocks)})
	}
	b := newBlock(shape.class(), c.blocks)
	c.blocks++
	*l.counter(b) = id
	return b
}

// free gives a block back. When another counter's block moves into its place,
// that counter's ID is returned: its block is now b. released
// counts the bytes of a chunk that has become empty.
func (l *logs) free(b block) (moved ID, ok bool, released int64) {
	if b == 0 {
		return ID{}, false, 0
	}
	if last, _ := l.last(b.class()); b != last {
		copy(l.at(b), l.at(last))
		moved, ok = *l.counter(last), true
		*l.counter(b) = moved
	}
	c := &l.classes[b.class()]
	c.blocks--
	if lastChunk := len(c.chunks) - 1; c.blocks == lastChunk<<b.shared() {
		c.chunks[lastChunk] = chunk{}
		c.chunks = c.chunks[:lastChunk]
		released = b.chunkBytes()
	}
	if c.blocks == 0 {
		*c = class{}
	}
	return moved, ok, released
}

func (l *logs) bytes() (sum int64) {
	for k := range l.classes {
		sum += int64(len(l.classes[k].chunks)) * block(k).chunkBytes()
	}
	return sum
}
