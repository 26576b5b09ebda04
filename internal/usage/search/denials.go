package search

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	// A node remembers denialSets times denialWays denials. Each denial has one set, in which it replaces the oldest.
	denialSets = 2048
	denialWays = 4
	// maxDenialBytes bounds the names in a denial, so that all denials take at most about 20 MiB, and usually 2 MiB.
	maxDenialBytes = 2 << 10
	// denialRefresh is how often a client that keeps being denied gets a new record.
	denialRefresh = time.Second
	// denialLifetime is how long a denial is remembered after its end.
	denialLifetime = 24 * time.Hour
)

// A Denial says that a counter has denied a client whom the counter's name does not mention. It is the only evidence
// of the account that a gateway sends with a key, and of the values behind a counter of Envoy, whose name is a hash.
type Denial struct {
	// Clients has the names by which a query finds the denial. They stay on the node.
	Clients []string
	Counter []byte
	// At is the time of the denial, and Until is when the client could try again, in Unix nanoseconds.
	At, Until int64

	// Only the denials of Envoy have these fields.
	Rule       *algorithm.Rule // with its Name and Tier
	Descriptor string          // as the list of denied clients shows it
}

// Denials remembers a node's latest denials in a fixed amount of memory. It is safe for concurrent use. The zero value
// is ready to use, and a nil *Denials remembers nothing.
type Denials struct {
	sets [denialSets][denialWays]atomic.Pointer[notedDenial]
}

type notedDenial struct {
	Denial
	id uint64
}

// Note remembers that a counter has denied a key. Unless it knows that already, it calls describe for the denial's
// Clients, and for the fields of Envoy. Note keeps neither the key nor the slice.
func (d *Denials) Note(now int64, key string, counter []byte, retryAfter time.Duration, describe func() Denial) {
	if d == nil || len(key)+len(counter) > maxDenialBytes {
		return
	}
	id := xxhash.Sum64String(key) ^ xxhash.Sum64(counter)
	place := d.placeOf(id)
	if known := place.Load(); known != nil && known.id == id && now-known.At < int64(denialRefresh) {
		return
	}
	noted := &notedDenial{Denial: describe(), id: id}
	noted.Counter = slices.Clone(counter)
	noted.At = now
	noted.Until = now + int64(min(retryAfter, limit.MaxWindow))
	place.Store(noted)
}

// placeOf returns the place that has the denial with this id, or else a free place, or else that of the oldest denial.
func (d *Denials) placeOf(id uint64) (place *atomic.Pointer[notedDenial]) {
	set := &d.sets[id%denialSets]
	var oldest *notedDenial
	for i := range set {
		noted := set[i].Load()
		if noted == nil || noted.id == id { // places fill up in order, and are never freed
			return &set[i]
		}
		if oldest == nil || noted.At < oldest.At {
			oldest = noted
			place = &set[i]
		}
	}
	return place
}

// Of returns the denials of the query's clients, in no particular order.
func (d *Denials) Of(now int64, q *Query) (found []Denial) {
	if d == nil {
		return nil
	}
	for i := range d.sets {
		for k := range d.sets[i] {
			noted := d.sets[i][k].Load()
			if noted != nil && now-noted.Until < int64(denialLifetime) && overlap(q.Clients, noted.Clients) {
				found = append(found, noted.Denial)
			}
		}
	}
	return found
}
