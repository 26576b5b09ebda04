package live

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
)

// errTooMuch is why entries of others are refused as a whole.
var errTooMuch = errors.New("there are too many entries, or they are too large in total")

// Merge takes what is later than the store's own, and tells how many entries that
// was. Entries that this version cannot compile stay without effect; the warnings
// say so. An error means that an entry is none, or has a made-up count, or that all
// together are too much: then nothing has changed. Names may occur more than once.
func (s *Store) Merge(entries []Entry) (changed int, warnings []string, err error) {
	return s.merge(slices.Clone(entries))
}

// merge is Merge, but overwrites the list, so that there is only one list of all rules in memory.
func (s *Store) merge(entries []Entry) (changed int, warnings []string, err error) {
	s.mu.Lock() // first, so that the next large transfer waits; see Collect
	defer s.mu.Unlock()
	for _, e := range entries {
		if err := e.Check(); err != nil {
			return 0, nil, fmt.Errorf("invalid entry: %w", err)
		}
	}
	later := s.entries.Later(entries)
	if len(later) == 0 {
		return 0, nil, nil
	}
	if err := s.follows(later); err != nil {
		return 0, nil, err
	}
	now := time.Now()
	later = s.withoutForgotten(later, now)
	if s.hiding.IsConverted() {
		later = s.hideIncoming(later, now)
	}
	if len(later) == 0 {
		return 0, nil, nil
	}
	if !s.fits(later, s.room) {
		return 0, nil, errTooMuch
	}
	if !s.hiding.IsConverted() && slices.ContainsFunc(later, isConversionRecord) {
		return len(later), s.convert(later, now), nil
	}
	set, warnings := s.rulesAfter(later)
	warnings = append(s.hiding.LoggedTexts(warnings), tableWarnings(later)...)
	if err := s.save(later); err != nil { // the others have it: no reason to be without
		warnings = append(warnings, fmt.Sprintf("the rules received from other nodes will be lost when this node restarts: %v", err))
	}
	s.install(later, set)
	return len(later), warnings, nil
}

// withoutForgotten replaces the entries that fingerprints and horizons have deleted with tombstones. s.mu is held.
func (s *Store) withoutForgotten(later []Entry, now time.Time) []Entry {
	later, _ = s.applyFingerprints(s.fingerprints, later, now)
	later = s.applyCustomerFingerprints(later, now)
	return s.applyHorizons(later)
}

// rulesAfter returns the rules, without tables, that a result of later leads to. s.mu is held.
func (s *Store) rulesAfter(later []Entry) (set *rules.Set, warnings []string) {
	if s.entries.Len() == 0 && s.ownFile != nil && len(later) > largeTransfer {
		return derivedFrom(withoutTables(s.ownFile), later)
	}
	bodies := map[rules.EntityName][]byte{}
	for _, e := range later {
		if isRules(e.Name) { // else it is a record, perhaps of a later version
			bodies[e.Name] = e.Body
		}
	}
	return withoutTables(s.Rules()).WithLenient(bodies)
}

// derivedFrom returns the rules that have exactly the entities among the entries, which are sorted by name. They
// share their memory with the configured rules, which usually have the same customers.
func derivedFrom(configured *rules.Set, entries []Entry) (set *rules.Set, warnings []string) {
	changes := map[rules.EntityName][]byte{}
	for name := range namesIn(configured) {
		_, found := slices.BinarySearchFunc(entries, name, func(e Entry, name rules.EntityName) int {
			return replicated.CompareNames(e.Name, name)
		})
		if !found {
			changes[name] = nil
		}
	}
	for _, e := range entries {
		if !isRules(e.Name) {
			continue
		}
		if body, _ := configured.Entity(e.Name); !bytes.Equal(body, e.Body) {
			changes[e.Name] = e.Body
		}
	}
	return configured.WithLenient(changes)
}

// namesIn yields the names of all entities. It is much faster than [rules.Set.Entities], because it does not sort.
func namesIn(set *rules.Set) iter.Seq[rules.EntityName] { return set.ChangedSince(new(rules.Set)) }

// follows says which entry has a count that no writes can have led to. A store
// without entries cannot know: it takes what its cluster has. s.mu is held.
func (s *Store) follows(entries []Entry) error {
	if s.entries.Len() == 0 {
		return nil
	}
	highest := s.Summary().Version
	for _, e := range entries {
		if e.Version.Count > max(highest, maxTicks)+maxLead {
			return fmt.Errorf("%s: count %d is more than %d above the highest count that this node knows, %d", e.Name, e.Version.Count, uint64(maxLead), highest)
		}
	}
	return nil
}

// Digest is the stamps of all entries, for [Store.Newer] elsewhere.
func (s *Store) Digest() []Stamp {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries.Stamps()
}

// Newer is what a store with these stamps lacks, and the digest that it then
// includes. The bodies are shared; do not change them.
func (s *Store) Newer(than []Stamp) (entries []Entry, digest uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries.Newer(than), s.Summary().Digest
}

// Since is what a store lacks that has the digest given, and the digest that it
// then includes. It is false when this store did not have that digest lately.
func (s *Store) Since(theirs uint64) (entries []Entry, digest uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	entries, ok = s.entries.Since(theirs)
	return entries, s.Summary().Digest, ok
}

// Includes says whether a store with this digest has nothing that this one lacks,
// as far as is remembered.
func (s *Store) Includes(digest uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries.Had(digest)
}
