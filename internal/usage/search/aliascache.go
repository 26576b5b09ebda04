package search

import (
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	// The cache has cacheSets times cacheWays places, which take 8 MiB.
	cacheSets = 1 << 15
	cacheWays = 8
	// usedUpRenewal is how often the record of a used-up counter is saved again, in case several nodes have failed together.
	usedUpRenewal = time.Minute
)

// aliasCache knows which aliases a node has saved lately, so that most requests need not save theirs. To forget one
// costs only another save.
type aliasCache [cacheSets]cacheSet

type cacheSet struct {
	mu     sync.Mutex
	places [cacheWays]cachedAlias
}

type cachedAlias struct {
	counter, content uint32 // hashes
	at, until        int64
	remembered       uint32 // Aliases.remembered when it was added
	isBrief          bool
}

// find returns the set of a counter, and the hashes by which that set knows the use.
func (c *aliasCache) find(use *AliasUse) (*cacheSet, cachedAlias) {
	counter := xxhash.Sum64(use.Counter)
	content := xxhash.Sum64String(use.Client) + 3*xxhash.Sum64String(use.Label) + uint64(use.Limit)     //nolint:gosec // a hash
	return &c[counter%cacheSets], cachedAlias{counter: uint32(counter >> 32), content: uint32(content)} //nolint:gosec // hashes
}

// has reports whether the alias has a record that outlasts the counter, or is brief and still among the recent ones.
func (c *aliasCache) has(now int64, use *AliasUse, remembered uint32) bool {
	set, wanted := c.find(use)
	set.mu.Lock()
	defer set.mu.Unlock()
	for _, known := range &set.places {
		if known.counter == wanted.counter && known.content == wanted.content {
			isDue := use.UsedUp && now-known.at > int64(usedUpRenewal)
			if known.isBrief {
				isDue = !use.isBrief() || remembered-known.remembered >= recentAliases/2
			}
			return !isDue && time.Duration(known.until-now) >= use.ResetAfter
		}
	}
	return false
}

// add replaces what is known about the counter, or else an alias that has ended, or else the oldest one.
func (c *aliasCache) add(now int64, use *AliasUse, until int64, remembered uint32) {
	set, added := c.find(use)
	added.at = now
	added.until = until
	added.remembered = remembered
	added.isBrief = use.isBrief()
	set.mu.Lock()
	defer set.mu.Unlock()
	place := &set.places[0]
	for i := range set.places {
		known := &set.places[i]
		if known.counter == added.counter {
			place = known
			break
		}
		if place.until >= now && (known.until < now || known.at < place.at) {
			place = known
		}
	}
	*place = added
}
