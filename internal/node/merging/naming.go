package merging

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
)

// loadBirth reads the record of the cluster in which this node ran last.
func (c *Cluster) loadBirth() {
	b, err := live.LoadBirth(c.cfg.DataDir)
	if err != nil {
		c.cfg.Logger.Warn("the cluster record in the data directory is damaged", "error", err)
	}
	c.birth.Store(&b)
}

// Newborn returns the record for a cluster that this node begins. It returns the zero Birth if this node has
// joined a cluster whose record has not arrived yet.
func (c *Cluster) Newborn() live.Birth {
	for _, b := range []live.Birth{*c.birth.Load(), c.cfg.SecretBirth} {
		if b.Seed == uint64(c.seed.Load()) {
			return b
		}
	}
	return live.Birth{}
}

// LearnBirth applies what has arrived with the rules: the record of this node's cluster, the records of clusters that
// have joined it, and the naming key of a restored backup.
func (c *Cluster) LearnBirth() {
	c.learning.Lock()
	defer c.learning.Unlock()
	b, ok := c.currentBirth()
	if !ok {
		return
	}
	c.shareFormerNames(b.NamingKey)
	if b != *c.birth.Load() {
		c.parts.Hasher.LearnNames(b.NamingKey)
		c.birth.Store(&b)
		c.parts.Host.BirthChanged()
	}
}

// currentBirth returns the seed and the naming key of this node's cluster, or false if the key is not known yet.
func (c *Cluster) currentBirth() (live.Birth, bool) {
	seed := uint64(c.seed.Load())
	if key, ok := c.parts.Records.AdoptedKey(seed); ok {
		return live.Birth{Seed: seed, NamingKey: key}, true
	}
	if known := c.birth.Load(); known.Seed == seed {
		return *known, true
	}
	return c.parts.Records.Birth(seed)
}

// NamingKey returns the key with which the cluster hashes the keys of clients. It changes only when
// clusters merge or a backup is restored. It is unknown until the record of the cluster has arrived.
func (c *Cluster) NamingKey() (key [16]byte, ok bool) {
	b := c.birth.Load()
	return b.NamingKey, b.Seed == uint64(c.seed.Load())
}

// HasNamingKey reports whether NamingKey knows the key.
func (c *Cluster) HasNamingKey() bool {
	_, ok := c.NamingKey()
	return ok
}

// NamingChange says how a restore changes the hashing of names.
type NamingChange struct {
	From live.NamingKey
	To   *live.Naming // nil if the backup has no hashed names
}

// ReplacesKey reports whether the cluster gets another naming key.
func (n NamingChange) ReplacesKey() bool { return n.To != nil && n.To.Key != n.From }

// AdoptNaming makes the change on this node, and hashes the secret keys of the rule file anew. It runs within a commit.
func (c *Cluster) AdoptNaming(change NamingChange) ([]diff.Change, error) {
	if change.To == nil {
		return nil, nil
	}
	c.learning.Lock()
	defer c.learning.Unlock()
	seed := uint64(c.seed.Load())
	if !change.ReplacesKey() {
		err := c.parts.Records.AdoptNaming(seed, *change.To, time.Now())
		c.shareFormerNames(change.To.Key)
		return nil, err
	}
	if err := c.parts.Records.AdoptNaming(seed, *change.To, time.Now()); err != nil {
		return nil, err
	}
	c.shareFormerNames(change.To.Key)
	made, err := c.parts.Hasher.RehashConfigured(change.To.Key)
	c.birth.Store(&live.Birth{Seed: seed, NamingKey: change.To.Key})
	c.parts.Host.BirthChanged()
	return made, err
}
