package live

import (
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/rules"
)

// Blocks come and go in large numbers, so their tombstones cannot stay for ever. Such a tombstone has a date in
// the Node of its version, by which all nodes drop it at the same time. The tombstone of an expired entry of
// exempt has a date too. That of a deleted one has none, because an exemption must not come back.

// keepTombstonesFor is how long a tombstone with a date stays. A node that is away for longer brings back the
// entry as it had it.
const keepTombstonesFor = 7 * 24 * time.Hour

const (
	expiredMark = "(expired "  // begins the Node, and sorts before the names of nodes
	deletedMark = " (deleted " // follows the name of the node that has deleted a block
)

func dateOf(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// expiryAuthor returns the Node in the version that deletes an expired entry at the given time. It has only the
// date, so that all nodes make the same tombstone. Later dates sort later.
func expiryAuthor(now time.Time) string { return expiredMark + dateOf(now) + ")" }

// withDeletionDate adds the date to a new tombstone of a block or of its file record. It returns other entries
// as they are.
func withDeletionDate(e Entry, now time.Time) Entry {
	isBlock := e.Name.Kind == rules.BlockedEntity || e.Name.Kind == filePrefix+rules.BlockedEntity
	node := e.Version.Node + deletedMark + dateOf(now) + ")"
	if isBlock && e.Body == nil && len(node) <= maxNode {
		e.Version.Node = node
	}
	return e
}

// withoutDeletionDate returns the version of the write that an entry was part of.
func withoutDeletionDate(v Version) Version {
	v.Node, _, _ = strings.Cut(v.Node, deletedMark)
	return v
}

// tombstoneDate returns the date of a tombstone, or "" if the entry is to be kept for ever.
func tombstoneDate(e Entry) string {
	if e.Body != nil {
		return ""
	}
	date, found := strings.CutPrefix(e.Version.Node, expiredMark)
	if !found {
		_, date, _ = strings.Cut(e.Version.Node, deletedMark)
	}
	return strings.TrimSuffix(date, ")")
}

// noteTombstone keeps s.oldestTombstone up to date for an entry of the store. s.mu is held.
func (s *Store) noteTombstone(e Entry) {
	date := tombstoneDate(e)
	if date != "" && (s.oldestTombstone == "" || date < s.oldestTombstone) {
		s.oldestTombstone = date
	}
}

// forgetTombstones drops the tombstones whose date is long ago. A tombstone that comes back from the file or
// from another node is dropped again by the next call.
//
// One entry with the store's highest count stays, so that a restart does not lower the count of the next write.
func (s *Store) forgetTombstones(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	oldestKept := dateOf(now.Add(-keepTombstonesFor))
	if s.oldestTombstone == "" || s.oldestTombstone >= oldestKept {
		return
	}
	was := s.Summary()
	next := was
	latest := s.latestName()
	s.oldestTombstone = ""
	for name, e := range s.entries {
		date := tombstoneDate(e.Entry)
		if date == "" || date >= oldestKept || name == latest {
			s.noteTombstone(e.Entry)
			continue
		}
		delete(s.entries, name)
		s.bytes -= e.size()
		next.Digest -= e.hash
		if _, isFileRecord := recorded(name); isFileRecord {
			s.records -= e.hash
		}
	}
	if next == was {
		return
	}
	// The journal can no longer tell a node with an earlier digest what it lacks. Such a node has to compare
	// all entries, or it alone would go on enforcing a deleted block.
	s.journal = journal{}
	s.journal.note(was.Digest, nil)
	s.publish(next)
}

// latestName returns the name of an entry with the highest count. Equal stores choose the same entry. s.mu is held.
func (s *Store) latestName() (latest rules.EntityName) {
	highest := s.Summary().Version
	for name, e := range s.entries {
		if e.Version.Count == highest && (name.Kind > latest.Kind || name.Kind == latest.Kind && name.Name > latest.Name) {
			latest = name
		}
	}
	return latest
}
