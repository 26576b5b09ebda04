package search

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringlimit/ringlimit/internal/base/countername"
)

const (
	// A node remembers aliasSets times aliasWays aliases. Each alias has one set, in which it replaces the least needed.
	aliasSets = 4096
	aliasWays = 8
	// maxAliasBytes bounds the names in an alias, so that all aliases take at most about 40 MiB, and usually 8 MiB.
	maxAliasBytes = 1 << 10
	// aliasGrace is how long an alias outlasts its counter. Until then, further requests need not replace it.
	aliasGrace = time.Minute
)

// An Alias is what a store knows about a counter, but the counter's name does not tell. That name must stay as earlier
// versions of the store have made it.
type Alias struct {
	Counter []byte
	Key     string // the client in the counter's name; it stays on the node
	Client  string // the client's own key or address, or its hash; it may be empty
	Label   string // the name of the limit for people; it may be empty
	Limit   int64  // the limit that the store's library applies, or 0
	// At is when the node has noted the alias, in Unix nanoseconds.
	At int64
}

func (a *Alias) size() int { return len(a.Counter) + len(a.Client) + len(a.Label) }

// An AliasUse is a request for a counter that has an alias.
type AliasUse struct {
	Counter       []byte
	Client, Label string // as in the request
	Limit         int64
	UsedUp        bool
	ResetAfter    time.Duration
}

// Aliases remembers the aliases of the requests that a node has received, in a fixed amount of memory. Those of used-up
// counters are forgotten last. It is safe for concurrent use. The zero value is ready to use, and a nil *Aliases
// remembers nothing.
type Aliases struct {
	sets atomic.Pointer[[aliasSets]aliasSet] // nil until the first use, because most nodes serve no store
}

type aliasSet [aliasWays]atomic.Pointer[notedAlias]

type notedAlias struct {
	Alias
	id     uint64
	client uint64 // a hash of the request's Client
	usedUp bool
	until  int64
}

// Note remembers the alias of a counter. Unless it knows that already, it calls describe for the alias's Key, Client
// and Label. Note keeps nothing of use.
func (a *Aliases) Note(now int64, use *AliasUse, describe func() Alias) {
	if a == nil || len(use.Counter)+len(use.Client)+len(use.Label) > maxAliasBytes {
		return
	}
	if a.sets.Load() == nil {
		a.sets.CompareAndSwap(nil, new([aliasSets]aliasSet))
	}
	id, client := xxhash.Sum64(use.Counter), xxhash.Sum64String(use.Client)
	end := now + int64(use.ResetAfter)
	place := a.sets.Load()[id%aliasSets].placeOf(now, id)
	switch known := place.Load(); {
	case known == nil || known.until < now:
	case known.id != id:
		if known.usedUp && !use.UsedUp {
			return
		}
	case known.client == client && known.Label == use.Label && known.Limit == use.Limit && known.usedUp == use.UsedUp && known.until >= end:
		return
	}
	noted := &notedAlias{Alias: describe(), id: id, client: client, usedUp: use.UsedUp, until: end + int64(aliasGrace)}
	noted.Counter = slices.Clone(use.Counter)
	noted.Limit = use.Limit
	noted.At = now
	place.Store(noted)
}

// placeOf returns the place that has the alias with this id, or else a free place, or else that of the least needed alias.
func (s *aliasSet) placeOf(now int64, id uint64) (place *atomic.Pointer[notedAlias]) {
	var least *notedAlias
	for i := range s {
		noted := s[i].Load()
		if noted == nil || noted.id == id { // places fill up in order, and are never freed
			return &s[i]
		}
		if least == nil || noted.yieldsTo(least, now) {
			least = noted
			place = &s[i]
		}
	}
	return place
}

// yieldsTo reports whether n should be forgotten before other.
func (n *notedAlias) yieldsTo(other *notedAlias, now int64) bool {
	switch {
	case n.until < now || other.until < now:
		return n.until < other.until
	case n.usedUp != other.usedUp:
		return other.usedUp
	}
	return n.At < other.At
}

// Of returns the aliases that a query selects. If they do not fit into one message, those of used-up counters come first.
func (a *Aliases) Of(now int64, q *Query) []Alias {
	if a == nil || a.sets.Load() == nil {
		return nil
	}
	var usedUp, others []Alias
	selects := q.aliasSelector()
	sets := a.sets.Load()
	for i := range sets {
		for k := range sets[i] {
			switch noted := sets[i][k].Load(); {
			case noted == nil || noted.until < now || !selects(&noted.Alias):
			case noted.usedUp:
				usedUp = append(usedUp, noted.Alias)
			default:
				others = append(others, noted.Alias)
			}
		}
	}
	found := append(usedUp, others...)
	size := 0
	for i := range found {
		if size += found[i].size(); size > maxNameBytes {
			return found[:i]
		}
	}
	return found
}

// aliasSelector returns a function that reports whether the query selects an alias.
func (q *Query) aliasSelector() func(*Alias) bool {
	networks := map[string]bool{}
	for _, network := range q.Networks {
		networks[network] = true
	}
	return func(a *Alias) bool {
		return q.AllAliases || networks[a.Client] || networks[a.Key] || slices.Contains(q.Clients, a.Client) || slices.Contains(q.Clients, a.Key)
	}
}

// AliasesByCounter has at most one alias for the name of each counter.
type AliasesByCounter map[string]Alias

// Add adds the aliases from any nodes. It keeps the latest of each counter.
func (m *AliasesByCounter) Add(aliases []Alias) {
	for _, a := range aliases {
		if *m == nil {
			*m = AliasesByCounter{}
		}
		name := string(countername.WithoutPeriod(a.Counter))
		known, ok := (*m)[name]
		if !ok || a.At > known.At {
			(*m)[name] = a
		}
	}
}

// Of returns the alias of a counter, or the zero Alias. It ignores the period, which a legacy name lacks, and which stores
// have in the names of their limits anyway.
func (m AliasesByCounter) Of(counter []byte) Alias {
	return m[string(countername.WithoutPeriod(counter))]
}

// AllAliases returns the aliases of all members that answer.
func AllAliases(ctx context.Context, cluster Cluster) (all AliasesByCounter) {
	for _, answer := range askMembers(ctx, cluster, &Query{AllAliases: true}) {
		all.Add(answer.Aliases)
	}
	return all
}
