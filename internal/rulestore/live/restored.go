package live

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// The store remembers which backups were restored, so that restoring one again does not undo later changes.
const (
	restoredKind rules.EntityKind = "restored"

	// maxRestored is how many backups the store remembers.
	maxRestored = 100
)

var (
	restoredIDsRecord  = rules.EntityName{Kind: restoredKind, Name: "backups"} // the ids of the latest backups
	restoredTimeRecord = rules.EntityName{Kind: restoredKind, Name: "time"}    // when the latest restore ended
)

// restoredIDs returns the ids of the latest backups that were restored. s.mu is held.
func (s *Store) restoredIDs() (ids []string) {
	_ = json.Unmarshal(s.entries.Get(restoredIDsRecord).Body, &ids) // a missing record lists nothing
	return ids
}

// WasRestored reports whether [Rules.NoteRestored] was called for the backup with this id, on any node.
func (r *Rules) WasRestored(id string) bool {
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	return slices.Contains(r.store.restoredIDs(), id)
}

// NoteRestored records that the cluster has begun to restore the backup with this id, and is done with its rules.
func (r *Rules) NoteRestored(id string) error {
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	ids := s.restoredIDs()
	if slices.Contains(ids, id) {
		return nil
	}
	ids = append(ids, id)
	return s.writeRecord(restoredIDsRecord, asJSON(ids[max(0, len(ids)-maxRestored):]))
}

// NoteRestoreEnded records that the cluster has all counters of a backup.
func (r *Rules) NoteRestoreEnded() error {
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writeRecord(restoredTimeRecord, asJSON(r.cfg.Now().UTC()))
}

// LastRestore returns when [Rules.NoteRestoreEnded] was last called on any node, or the zero time.
func (r *Rules) LastRestore() (at time.Time) {
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	_ = json.Unmarshal(r.store.entries.Get(restoredTimeRecord).Body, &at) // there may be no record
	return at
}
