package merging

import (
	"maps"
	"regexp"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/owner"
)

// hashedName matches the hash of a client's key. The prefix alone would also match the bytes of an
// IP address, or of the digest that names a counter of an Envoy domain.
var hashedName = regexp.MustCompile(rules.HashedPrefix + `[\w-]{22}`)

// HasHash reports whether text contains the hash of a client's key.
func HasHash(text []byte) bool { return hashedName.Match(text) }

// HashedUntil returns when a counter with a hashed name expires, and 0 for any other counter.
func HashedUntil(e *owner.Entry, now int64) int64 {
	if !HasHash(e.Name) {
		return 0
	}
	return e.Rule.FreshAt(e.Rule.Receive(e.State, now))
}

// noteFormerNames notes that this node has brought counters from the cluster with that seed, whose
// hashed names are needed until the given time. c.moving is held.
func (c *Cluster) noteFormerNames(seed owner.Seed, until int64) {
	if !c.cfg.HashesNames || until == 0 {
		return
	}
	if c.formerNames == nil {
		c.formerNames = map[owner.Seed]time.Time{}
	}
	// Rounded up, so that the nodes of that cluster mostly write the same time.
	c.formerNames[seed] = time.Unix(0, until).Truncate(time.Minute).Add(time.Minute)
}

// shareFormerNames tells the cluster which naming keys this node's counters need, and counts clients
// under all keys that any node needs. It is called every second, since another node may overwrite the
// record with an earlier time.
func (c *Cluster) shareFormerNames(current [16]byte) {
	if !c.cfg.HashesNames {
		return
	}
	c.moving.Lock()
	defer c.moving.Unlock()
	now := time.Unix(0, c.cfg.Now())
	maps.DeleteFunc(c.formerNames, func(_ owner.Seed, until time.Time) bool { return now.After(until) })
	for seed, until := range c.formerNames {
		if err := c.parts.Records.KeepNames(uint64(seed), until); err != nil {
			c.cfg.Logger.Debug("the previous cluster's hashing key is not saved yet", "error", err)
		}
	}
	c.parts.Hasher.SetFormerKeys(c.parts.Records.FormerKeys(current, now))
}
