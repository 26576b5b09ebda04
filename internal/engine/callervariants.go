package engine

import (
	"hash/maphash"
	"sync"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// cachedVariants is how many variants a variantCache keeps. Each takes about 600 bytes.
	cachedVariants = 1 << 15
	// minVariantCells is the size of an empty variantTable.
	minVariantCells = 64
)

// callerNumbers has the fields of a caller's limit that may differ for each customer.
type callerNumbers struct{ limit, burst, estimate, nominal int64 }

func numbersOf(l *limit.CallerLimit) callerNumbers {
	return callerNumbers{limit: l.Limit, burst: l.Burst, estimate: l.Estimate, nominal: l.NominalLimit}
}

// A variant is a limit as a caller has sent it. It is a known limit, possibly with other numbers.
type variant struct {
	hash     uint64 // of limit; set by variantCache.put
	of       *callerLimit
	compiled *match.CallerRule
	limit    limit.CallerLimit
	samples  sampler
}

// variant returns the variant for sent. Its fitted form differs from l at most in its numbers.
func (l *callerLimit) variant(sent limit.CallerLimit, fitted *limit.CallerLimit) (*variant, error) {
	sent.Name = l.name
	sent.Timezone = l.timezone
	if numbersOf(fitted) == l.numbers {
		return &variant{limit: sent, of: l, compiled: l.compiled}, nil
	}
	compiled, err := l.compiled.WithNumbers(*fitted)
	if err != nil {
		return nil, err
	}
	return &variant{limit: sent, of: l, compiled: compiled}, nil
}

// variantCache keeps recent variants. It grows with them, and starts afresh when it is full, so it never refuses a
// number. Readers take no lock.
type variantCache struct {
	seed  maphash.Seed
	table atomic.Pointer[variantTable]

	mu    sync.Mutex // held to write
	count int
}

// variantTable is a hash table with linear probing. Its length is a power of two, and at least half of it is free.
type variantTable []atomic.Pointer[variant]

func newVariantCache() *variantCache {
	c := &variantCache{seed: maphash.MakeSeed()}
	c.table.Store(new(make(variantTable, minVariantCells)))
	return c
}

// find returns the variant for l, or nil.
func (c *variantCache) find(l *limit.CallerLimit) *variant {
	_, found := c.table.Load().locate(c.hashOf(l), l)
	return found
}

// put adds a new variant, or replaces the one with the same limit.
func (c *variantCache) put(v *variant) {
	v.hash = c.hashOf(&v.limit)
	c.mu.Lock()
	defer c.mu.Unlock()
	cell, replaced := c.table.Load().locate(v.hash, &v.limit)
	if replaced == nil {
		c.makeRoom()
		c.count++
		cell, _ = c.table.Load().locate(v.hash, &v.limit)
	}
	cell.Store(v)
}

// makeRoom prepares the table for one more variant. The caller holds mu.
func (c *variantCache) makeRoom() {
	table := *c.table.Load()
	switch {
	case c.count == cachedVariants:
		c.table.Store(new(make(variantTable, minVariantCells)))
		c.count = 0
	case c.count == len(table)/2:
		c.table.Store(new(table.doubled()))
	}
}

// hashOf ignores the fields that rarely differ between limits with the same name.
func (c *variantCache) hashOf(l *limit.CallerLimit) uint64 {
	numbers := [...]int64{l.Limit, l.Burst, l.Estimate, l.NominalLimit, int64(l.Window), int64(l.Calendar), l.BillingDay}
	return maphash.String(c.seed, l.Name) + maphash.String(c.seed, l.Timezone) + maphash.Comparable(c.seed, numbers)
}

// locate returns the variant for l and its cell, or else a free cell for it.
func (t variantTable) locate(hash uint64, l *limit.CallerLimit) (*atomic.Pointer[variant], *variant) {
	for i := hash; ; i++ {
		cell := &t[i&uint64(len(t)-1)]
		v := cell.Load()
		if v == nil || v.hash == hash && v.limit == *l {
			return cell, v
		}
	}
}

func (t variantTable) doubled() variantTable {
	larger := make(variantTable, 2*len(t))
	for i := range t {
		v := t[i].Load()
		if v != nil {
			cell, _ := larger.locate(v.hash, &v.limit)
			cell.Store(v)
		}
	}
	return larger
}
