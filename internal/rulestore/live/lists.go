package live

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	// expiryInterval is how often a node deletes expired entries. Checks ignore such entries at once.
	expiryInterval = 10 * time.Second
	// mergeAuthor is the Node in the version of an entry that was restored from its sources. It sorts before
	// the names of nodes.
	mergeAuthor = "(merged)"
	// expiryAuthor is like mergeAuthor, for an entry that no source has any more.
	expiryAuthor = "(expired)"
)

// expire deletes expired entries until ctx ends.
func (r *Rules) expire(ctx context.Context) {
	start := time.Now()
	clock := newSteadyClock(start)
	timing.Every(ctx, expiryInterval, func() {
		now := clock.read(time.Now(), time.Since(start))
		r.mergeOwn(r.store.expired(now))
		r.deleteEndedOverrides(now)
		r.store.retryReplacingFile()
		if err := r.store.forgetTombstones(time.Now()); err != nil {
			r.cfg.Logger.Warn("cannot save the rules after dropping the records of deleted blocks", "error", err)
		}
	})
}

// repairLists restores the entries of blocked and exempt that one source has overwritten. It waits for the
// rules of all members, because half of a write would look like such an entry.
func (r *Rules) repairLists(now time.Time) {
	if r.begun.Load() && r.store.includesAll() {
		r.mergeOwn(r.store.repairs(now))
	}
}

// mergeOwn merges entries that this node has derived from its store.
func (r *Rules) mergeOwn(entries []Entry) {
	if err := r.mergeAndWarn(entries); err != nil {
		r.cfg.Logger.Warn("cannot remove ended entries, or update the entries of blocked and exempt", "error", err)
	}
}

// expired returns the writes that delete the raises and the entries of blocked and exempt that have ended, and old
// fingerprints. The entries of the rule file stay, because a reload would only bring them back.
func (s *Store) expired(now time.Time) (writes []Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range withoutTables(s.Rules()).Lists().Expired(now) {
		writes = append(writes, s.repairOf(name, now)...)
	}
	return slices.Concat(writes, s.endedRaises(now), s.fingerprints.expired(now), s.customerFingerprints.expired(now))
}

// noteListChanges remembers which of the changed entries may disagree with their sources. s.mu is held.
func (s *Store) noteListChanges(changed []Entry) {
	for _, e := range changed {
		name, isListed := listedName(e.Name)
		if !isListed || isTable(name) {
			continue
		}
		if s.entries.Get(commandRecord(name)).Body != nil || s.writeOf(name) != s.writeOf(fileRecord(name)) {
			s.unchecked[name] = struct{}{}
		}
	}
}

// repairs returns the writes that make the recently changed entries agree with their sources.
func (s *Store) repairs(now time.Time) (writes []Entry) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range s.unchecked {
		writes = append(writes, s.repairOf(name, now)...)
	}
	s.unchecked = map[rules.EntityName]struct{}{}
	return writes
}

// repairOf returns the writes that make an entry and its command record agree with the sources. s.mu is held.
func (s *Store) repairOf(name rules.EntityName, now time.Time) (writes []Entry) {
	src := s.sourcesOf(name)
	entity := s.entries.Get(name).Entry
	record := s.entries.Get(commandRecord(name)).Entry
	hasEnded := listEntryOf(src.command).Expired(now)
	if hasEnded {
		src.command = nil
	}
	exists := entity.Name == name
	if !exists {
		entity.Name = name
		entity.Version.Count = s.fingerprints.deletedAt(entity)
	}
	if body := src.body(); !bytes.Equal(body, entity.Body) {
		writes = append(writes, successor(entity, body, now))
	}
	// Nodes without the rule file need the record to learn when the file's entry ends.
	needsUpdate := src.command == nil && !src.inFile || hasEnded || !listEntryOf(src.file).Until.IsZero()
	switch {
	case exists && s.isBareCommand(name) && src.record() != nil && s.wantsRecord(name, src):
		writes = append(writes, Entry{Name: commandRecord(name), Version: s.writeOf(name), Body: src.record()})
	case record.Body != nil && (needsUpdate || !exists && len(writes) > 0) && !bytes.Equal(record.Body, src.record()):
		writes = append(writes, successor(record, src.record(), now))
	}
	return writes
}

// successor returns an entry with the lowest version that follows e. So all nodes make the same entry, and it
// loses against a new block of the same address that another node has just written.
func successor(e Entry, body []byte, now time.Time) Entry {
	author := mergeAuthor
	if body == nil {
		author = dated(expiryAuthor, now)
	}
	return Entry{Name: e.Name, Version: Version{Count: e.Version.Count + 1, Node: author}, Body: body}
}
