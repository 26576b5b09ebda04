package match

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/limit"
)

// GlobalLimit is a rule with scope: global, with the hashes by which regions compare their rules.
// The hashes are the same on all nodes and in all versions.
type GlobalLimit struct {
	Of   schema.EntityName // the tier or client that has the rule
	Rule *algorithm.Rule
	// Key is a hash of Of and the rule's name. The keys of tiers are smaller than the keys of clients.
	Key uint64
	// Digest is a hash of Of, the rule's name and its Spec.
	Digest uint64
}

func newGlobalLimit(of schema.EntityName, rule *algorithm.Rule) GlobalLimit {
	text := make([]byte, 0, 128)
	text = counter.AppendPart(text, string(of.Kind))
	text = counter.AppendPart(text, of.Name)
	text = counter.AppendPart(text, rule.Name)
	key := shortHash(text) >> 1
	if of.Kind == schema.ClientEntity {
		key |= 1 << 63
	}
	text = binary.BigEndian.AppendUint64(text, uint64(rule.ID()))
	return GlobalLimit{Of: of, Rule: rule, Key: key, Digest: shortHash(text)}
}

func shortHash(text []byte) uint64 {
	hash := sha256.Sum256(text)
	return binary.BigEndian.Uint64(hash[:])
}

// GlobalDigest returns the sum of the digests of all GlobalLimits. It takes constant time.
func (s *Table) GlobalDigest() uint64 { return s.index.globalDigest + s.termsDigest }

// GlobalLimits yields the rules with scope: global, in no particular order. It visits every client.
// It includes a client's version of a tier's rule once for an override and once for a billing day; the
// hashes are then those of the override or the day.
func (s *Table) GlobalLimits() iter.Seq[GlobalLimit] {
	return func(yield func(GlobalLimit) bool) {
		for name, e := range s.tiers.byName {
			if !e.globalLimits(schema.EntityName{Kind: schema.TierEntity, Name: name}, yield) {
				return
			}
		}
		for id, e := range s.dir.clients.all {
			if !e.globalLimits(schema.EntityName{Kind: schema.ClientEntity, Name: id}, yield) {
				return
			}
		}
		s.globalTerms(yield)
	}
}

func (e entity) globalLimits(name schema.EntityName, yield func(GlobalLimit) bool) bool {
	for rule := range e.counting {
		if rule.Scope == limit.ScopeGlobal && !yield(newGlobalLimit(name, rule)) {
			return false
		}
	}
	return true
}
