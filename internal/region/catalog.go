package region

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
)

const (
	bucketBits  = 11
	bucketCount = 1 << bucketBits
	digestBytes = 8

	// Limits on one reply. The codec refuses a message with more than maxReplyLimits entries.
	maxReplyBuckets = 16
	maxReplyLimits  = borrow.MaxRequests
)

// catalog has the global limits of a Set, divided into buckets by their keys. Two regions find their
// differences by exchanging only the buckets whose digests differ. A catalog is immutable.
type catalog struct {
	digest        uint64
	bucketDigests []byte
	buckets       [bucketCount][]match.GlobalLimit
	hashesNames   bool
}

func newCatalog(set *rules.Set) *catalog {
	c := &catalog{digest: set.GlobalDigest(), hashesNames: set.Names() != rules.PlainNames}
	var sums [bucketCount]uint64
	for l := range set.GlobalLimits() {
		bucket := l.Key >> (64 - bucketBits)
		c.buckets[bucket] = append(c.buckets[bucket], l)
		sums[bucket] += l.Digest
	}
	for _, sum := range sums {
		c.bucketDigests = binary.BigEndian.AppendUint64(c.bucketDigests, sum)
	}
	return c
}

// catalogCache keeps the latest catalog, because making a catalog visits every client.
type catalogCache struct {
	mu     sync.Mutex
	latest *catalog
}

func (cache *catalogCache) of(set *rules.Set) *catalog {
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if cache.latest == nil || cache.latest.digest != set.GlobalDigest() {
		cache.latest = newCatalog(set)
	}
	return cache.latest
}

// addLimits adds the digest of the global limits to a hello's reply, and the details if the caller asks
// for them. A region that is not listed learns nothing about the limits.
func (r *Regions) addLimits(reply *peerpb.HelloResponse, request *peerpb.HelloRequest, from string) {
	p := r.current()
	if !r.linked(p) || !p.lists(from) {
		return
	}
	reply.LimitsDigest = new(p.set.GlobalDigest())
	if theirs := request.GetBucketDigests(); len(theirs) == bucketCount*digestBytes {
		r.catalogs.of(p.set).addBuckets(reply, theirs)
	}
}

// addBuckets adds the first buckets that differ from the caller's, as far as they fit into the reply.
func (c *catalog) addBuckets(reply *peerpb.HelloResponse, theirDigests []byte) {
	for bucket, limits := range &c.buckets {
		at := bucket * digestBytes
		same := binary.BigEndian.Uint64(theirDigests[at:]) == binary.BigEndian.Uint64(c.bucketDigests[at:])
		if same || len(reply.Limits)+len(limits) > maxReplyLimits {
			continue
		}
		reply.Buckets = append(reply.Buckets, uint32(bucket))
		for _, l := range limits {
			reply.Limits = append(reply.Limits, c.message(l))
		}
		if len(reply.Buckets) == maxReplyBuckets {
			return
		}
	}
}

// message describes a limit to another region. A cluster that hashes names sends a client's id only if
// the id is a hash, because any other id may be an API key.
func (c *catalog) message(l match.GlobalLimit) *peerpb.GlobalLimit {
	m := &peerpb.GlobalLimit{Key: l.Key, Digest: l.Digest, Rule: l.Rule.Name, Spec: algorithm.EncodeSpec(l.Rule.Spec)}
	mayBeSecret := c.hashesNames && l.Of.Kind == rules.ClientEntity && !strings.HasPrefix(l.Of.Name, rules.HashedPrefix)
	if !mayBeSecret {
		m.Entity = l.Of.String()
	}
	return m
}

// difference is a global limit that two regions do not have in common. One of the two sides may be nil.
type difference struct {
	key   uint64
	here  *match.GlobalLimit
	there *peerpb.GlobalLimit
}

// differences compares the buckets in another region's reply with the catalog. The result is sorted by key.
func (c *catalog) differences(reply *peerpb.HelloResponse) []difference {
	found := map[uint64]difference{}
	for _, there := range reply.GetLimits() {
		found[there.GetKey()] = difference{key: there.GetKey(), there: there}
	}
	buckets := reply.GetBuckets()
	for _, bucket := range buckets[:min(len(buckets), maxReplyBuckets)] {
		if bucket >= bucketCount {
			continue
		}
		for _, here := range c.buckets[bucket] {
			found[here.Key] = difference{key: here.Key, here: &here, there: found[here.Key].there}
		}
	}
	maps.DeleteFunc(found, func(_ uint64, d difference) bool {
		return d.here != nil && d.there != nil && d.here.Digest == d.there.GetDigest()
	})
	return slices.SortedFunc(maps.Values(found), func(a, b difference) int { return cmp.Compare(a.key, b.key) })
}
