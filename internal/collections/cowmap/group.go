package cowmap

import "math/bits"

const (
	groupSlots = 8
	groupKeys  = 6 // on average, at most
)

// group is a part of a leaf, as in a Swiss table. A key that finds its group full goes to the next.
type group[K comparable, V any] struct {
	tags  tags
	slots [groupSlots]slot[K, V]
}

func firstGroup(hash uint64) uint64 { return hash >> (maxDepth * levelBits) }

// tags has a byte for each slot, so that all slots are searched at once. The byte is 0 for a free
// slot. Otherwise its top bit is set, and the other bits are the highest of the key's hash.
type tags uint64

const (
	lowBits = 0x0101010101010101
	topBits = 0x8080808080808080
)

func tagOf(hash uint64) tags { return tags(hash>>57 | 0x80) }

// like returns the used slots that may have a key with this hash.
func (t tags) like(hash uint64) slotSet {
	differs := t ^ tagOf(hash)*lowBits
	return slotSet((differs - lowBits) &^ differs & topBits)
}

func (t tags) used() slotSet { return slotSet(t & topBits) }
func (t tags) free() slotSet { return slotSet(^t & topBits) }

func (t *tags) set(index int, hash uint64) { *t |= tagOf(hash) << (8 * index) }
func (t *tags) clear(index int)            { *t &^= 0xff << (8 * index) }

// slotSet has the top bit of a byte set for each slot in it.
type slotSet uint64

func (s slotSet) first() int    { return bits.TrailingZeros64(uint64(s)) / 8 % groupSlots }
func (s slotSet) rest() slotSet { return s & (s - 1) }
