package engine

import (
	"hash/maphash"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// cachedVariants is the size of a variantCache.
const cachedVariants = 4096

// callerNumbers has the fields of a caller's limit that may differ for each customer.
type callerNumbers struct{ limit, burst, estimate, nominal int64 }

func numbersOf(l *limit.CallerLimit) callerNumbers {
	return callerNumbers{limit: l.Limit, burst: l.Burst, estimate: l.Estimate, nominal: l.NominalLimit}
}

// A variant is a known limit with other numbers.
type variant struct {
	variantKey
	compiled *rules.CallerRule
}

type variantKey struct {
	of      *callerLimit
	numbers callerNumbers
}

// variantCache keeps recent variants. Each variant has one place, and replaces whatever is there, so the cache needs
// no lock and never refuses a number.
type variantCache struct {
	seed   maphash.Seed
	places []atomic.Pointer[variant]
}

func newVariantCache() variantCache {
	return variantCache{seed: maphash.MakeSeed(), places: make([]atomic.Pointer[variant], cachedVariants)}
}

// get returns the compiled form of l, which differs from the known limit at most in its numbers.
func (c *variantCache) get(known *callerLimit, l *limit.CallerLimit) (*rules.CallerRule, error) {
	key := variantKey{of: known, numbers: numbersOf(l)}
	if key.numbers == known.numbers {
		return known.compiled, nil
	}
	place := &c.places[maphash.Comparable(c.seed, key)%cachedVariants]
	if cached := place.Load(); cached != nil && cached.variantKey == key {
		return cached.compiled, nil
	}
	compiled, err := known.compiled.WithNumbers(*l)
	if err != nil {
		return nil, err
	}
	place.Store(&variant{variantKey: key, compiled: compiled})
	return compiled, nil
}
