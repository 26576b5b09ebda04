package client

import (
	"math/rand/v2"
	"sync/atomic"
)

const (
	tableBuckets = 32 << 10
	bucketSlots  = 8
	valueMask    = 1<<8 - 1
)

// hashTable maps hashes to values from 1 to 255, in 1 MiB and without locks. It is a cache: a new entry replaces
// a random one if its bucket is full, and concurrent writers may overwrite each other's entries.
//
// A slot holds 24 bits of the hash, called the tag, and the value. An empty slot is 0.
type hashTable [tableBuckets][bucketSlots]atomic.Uint32

// find returns the bucket and the tag of a hash. The tag is never that of an empty slot.
func (t *hashTable) find(hash uint64) (bucket *[bucketSlots]atomic.Uint32, tag uint32) {
	return &t[hash%tableBuckets], uint32(hash>>32)&^valueMask | 1<<31
}

// get returns 0 if the hash has no entry.
func (t *hashTable) get(hash uint64) uint8 {
	bucket, tag := t.find(hash)
	for i := range bucket {
		if entry := bucket[i].Load(); entry&^valueMask == tag {
			return uint8(entry)
		}
	}
	return 0
}

func (t *hashTable) set(hash uint64, value uint8) {
	bucket, tag := t.find(hash)
	want := tag | uint32(value)
	free := -1
	for i := range bucket {
		switch entry := bucket[i].Load(); {
		case entry == want:
			return // a write would take the cache line from other processors
		case entry&^valueMask == tag:
			bucket[i].Store(want)
			return
		case entry == 0:
			free = i
		}
	}
	if free < 0 {
		free = rand.IntN(bucketSlots)
	}
	bucket[free].Store(want)
}

// delete looks at all slots, because concurrent writers may have added the same hash twice.
func (t *hashTable) delete(hash uint64) {
	bucket, tag := t.find(hash)
	for i := range bucket {
		if bucket[i].Load()&^valueMask == tag {
			bucket[i].Store(0)
		}
	}
}
