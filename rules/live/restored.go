package live

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/rules"
)

// The store remembers which backups were restored, so that restoring one again does not undo later changes.
const (
	restoredKind rules.EntityKind = "restored"

	// These are the names of the records.
	restoredRules  = "rules"   // the ids of the latest backups whose rules were written
	restoredWholly = "backups" // the ids of the latest backups whose counters were merged too
	restoredAt     = "time"    // when the latest restore ended

	// maxRestored is how many ids a record has at most.
	maxRestored = 100
)

func restoredRecord(name string) rules.EntityName {
	return rules.EntityName{Kind: restoredKind, Name: name}
}

// restoredIDs reads a record of ids. s.mu is held.
func (s *Store) restoredIDs(record string) (ids []string) {
	_ = json.Unmarshal(s.entries.get(restoredRecord(record)).Body, &ids) // a missing record lists nothing
	return ids
}

// withRestoredID returns the body of a record of ids, with this id in it. s.mu is held.
func (s *Store) withRestoredID(record, id string) []byte {
	ids := s.restoredIDs(record)
	if !slices.Contains(ids, id) {
		ids = append(ids, id)
	}
	return asJSON(ids[max(0, len(ids)-maxRestored):])
}

// WereRulesRestored reports whether the cluster has written the rules of the backup with this id before.
func (r *Rules) WereRulesRestored(id string) bool {
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	// Version 0.4.0 records only whole restores.
	return slices.Contains(s.restoredIDs(restoredRules), id) || slices.Contains(s.restoredIDs(restoredWholly), id)
}

// NoteRulesRestored records that the cluster has written the rules of the backup with this id.
func (r *Rules) NoteRulesRestored(id string) error {
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writeRecord(restoredRecord(restoredRules), s.withRestoredID(restoredRules, id))
}

// WasRestored reports whether [Rules.NoteRestored] was called for the backup with this id, on any node.
func (r *Rules) WasRestored(id string) bool {
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	return slices.Contains(r.store.restoredIDs(restoredWholly), id)
}

// NoteRestored records that the cluster has all counters of the backup with this id.
func (r *Rules) NoteRestored(id string) error {
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.write(map[rules.EntityName][]byte{
		restoredRecord(restoredWholly): s.withRestoredID(restoredWholly, id),
		restoredRecord(restoredAt):     asJSON(r.cfg.Now().UTC()),
	})
}

// LastRestore returns when [Rules.NoteRestored] was last called on any node, or the zero time.
func (r *Rules) LastRestore() (at time.Time) {
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	_ = json.Unmarshal(r.store.entries.get(restoredRecord(restoredAt)).Body, &at) // there may be no record
	return at
}
