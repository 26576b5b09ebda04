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

// A variant is a limit as a caller has sent it. It is a known limit, possibly with other numbers.
type variant struct {
	limit    limit.CallerLimit
	of       *callerLimit
	compiled *rules.CallerRule

	samples    atomic.Int64 // how many requests the recorder has been told of
	nextSample atomic.Int64 // the time from which it is told again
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

// variantCache keeps recent variants. Each variant has one place, and replaces whatever is there, so the cache needs
// no lock and never refuses a number.
type variantCache struct {
	seed   maphash.Seed
	places []atomic.Pointer[variant]
}

func newVariantCache() variantCache {
	return variantCache{seed: maphash.MakeSeed(), places: make([]atomic.Pointer[variant], cachedVariants)}
}

// placeOf returns the place of l. It ignores the fields that rarely differ between limits with the same name.
func (c *variantCache) placeOf(l *limit.CallerLimit) *atomic.Pointer[variant] {
	numbers := [...]int64{l.Limit, l.Burst, l.Estimate, l.NominalLimit, int64(l.Window), int64(l.Calendar), l.BillingDay}
	hash := maphash.String(c.seed, l.Name) + maphash.String(c.seed, l.Timezone) + maphash.Comparable(c.seed, numbers)
	return &c.places[hash%cachedVariants]
}
