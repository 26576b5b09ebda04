package live

import (
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/membership"
)

// Blocks come and go in large numbers, so their tombstones cannot stay for ever. Such a tombstone has a date in
// the Node of its version, by which all nodes drop it at the same time. The tombstone of an expired entry of
// exempt has a date too. That of a deleted one has none, because an exemption must not come back.

const (
	// keepTombstonesFor is how long a tombstone with a date stays before a fingerprint takes its place.
	keepTombstonesFor = 7 * 24 * time.Hour
	// maxTombstones is the number of such tombstones from which fingerprints take their place at once.
	maxTombstones = 20_000
)

// tombstones summarizes a store's tombstones that have a date.
type tombstones struct {
	count   int    // may be too high until the next sweep
	oldest  string // the earliest date, or ""
	covered bool   // some of them may have a fingerprint
}

func (t *tombstones) note(date string) {
	t.count++
	if t.oldest == "" || date < t.oldest {
		t.oldest = date
	}
}

const (
	expiredMark = "(expired "  // begins the Node if version 0.3.0 has deleted an expired entry
	deletedMark = " (deleted " // follows the name of the node that has deleted a block
)

func dateOf(t time.Time) string { return t.UTC().Format(time.DateOnly) }

func isOverdue(date string, now time.Time) bool { return date < dateOf(now.Add(-keepTombstonesFor)) }

// overdueTime returns a time whose tombstones are overdue, even on a node with a slow clock.
func overdueTime(now time.Time) time.Time { return now.Add(-2 * keepTombstonesFor) }

// dated returns the Node in the version of a tombstone. It has only the date, so that all nodes make the same
// tombstone for an expired entry. Later dates sort later.
func dated(author string, now time.Time) string { return author + deletedMark + dateOf(now) + ")" }

// isForgettable reports whether a tombstone among the changes gets a date. That of an exemption does only if a table
// takes its place.
func isForgettable(name rules.EntityName, changes map[rules.EntityName][]byte) bool {
	listed, _ := listedName(name)
	if listed.Kind == rules.ExemptEntity {
		return name == commandRecord(listed) || changes[fileRecord(tableOf(listed.Kind))] != nil
	}
	return isAboutBlocks(name) || isRaise(name)
}

// withDeletionDate adds the date to a new tombstone.
func withDeletionDate(e Entry, now time.Time) Entry {
	if node := dated(e.Version.Node, now); len(node) <= maxNode {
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

// noteTombstones keeps s.tombstones and s.fingerprints up to date. s.mu is held.
func (s *Store) noteTombstones(changed []Entry) {
	t := &s.tombstones
	if s.fingerprints.update(changed) {
		t.covered = true
	}
	for _, e := range changed {
		date := tombstoneDate(e)
		if date == "" {
			continue
		}
		t.note(date)
		t.covered = t.covered || s.fingerprints.covers(e)
	}
}

// forgetTombstones replaces old or numerous tombstones with fingerprints. A tombstone that comes back from the file
// or from another node is dropped again by the next call. The error is that of the file.
func (s *Store) forgetTombstones(now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	dropped := s.sweepTombstones(now)
	if len(dropped) == 0 {
		return nil
	}
	return s.replaceWithFingerprints(&s.fingerprints, dropped, now)
}

// sweepTombstones returns the names of the tombstones to drop, and counts the others. s.mu is held.
func (s *Store) sweepTombstones(now time.Time) (dropped []rules.EntityName) {
	before := s.tombstones
	if before.count == 0 {
		return nil
	}
	tooMany := before.count >= maxTombstones && s.leads()
	isDue := isOverdue(before.oldest, now) || tooMany || before.covered
	if !isDue {
		return nil
	}
	latest := s.latestName()
	s.tombstones = tombstones{}
	for name, e := range s.entries.All {
		date := tombstoneDate(e.Entry)
		if date == "" {
			continue
		}
		drop := isOverdue(date, now)
		if isBatch(name) {
			// The highest count must stay, or a restart would lower the count of the next write. A batch keeps
			// the count of any other tombstone.
			drop = drop && name != latest
		} else {
			drop = drop || tooMany || s.fingerprints.covers(e.Entry)
		}
		if drop {
			dropped = append(dropped, name)
		} else {
			s.tombstones.note(date)
		}
	}
	return dropped
}

// leads reports whether this node does the work that one node should do for all.
func (s *Store) leads() bool {
	return !slices.ContainsFunc(s.otherMembers(), func(m membership.Member) bool { return string(m.Name()) < s.node })
}

// drop removes entries without a trace. s.mu is held.
func (s *Store) drop(names []rules.EntityName) {
	for _, name := range names {
		s.noteRemoval(s.entries.Get(name))
	}
	s.entries.Drop(names)
	s.publish()
}

// latestName returns the name of an entry with the highest count. Equal stores choose the same entry. s.mu is held.
func (s *Store) latestName() (latest rules.EntityName) {
	highest := s.Summary().Version
	for name, e := range s.entries.All {
		if e.Version.Count == highest && (name.Kind > latest.Kind || name.Kind == latest.Kind && name.Name > latest.Name) {
			latest = name
		}
	}
	return latest
}
