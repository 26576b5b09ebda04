package live

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// room is how much a store may hold.
type room struct{ entries, bytes int }

func (r room) half() room { return room{r.entries / 2, r.bytes / 2} }

// hasRoomFor reports whether a write may be stored. Most writes may fill only half of the room. Blocks may use the
// rest, so that a full store does not keep an operator from stopping an attack. s.mu is held.
func (s *Store) hasRoomFor(written []Entry, now time.Time) bool {
	if s.fits(written, s.room.half()) || s.makeRoom(written, now) {
		return true
	}
	onlyBlocks := !slices.ContainsFunc(written, func(e Entry) bool { return !isAboutBlocks(e.Name) })
	return onlyBlocks && s.fits(written, s.room)
}

func isAboutBlocks(name rules.EntityName) bool {
	listed, _ := listedName(name)
	return listed.Kind == rules.BlockedEntity || name.Kind == listRecord
}

// fits reports whether the store stays within r if it takes the changes, or at least gets no larger. s.mu is held.
func (s *Store) fits(changed []Entry, r room) bool {
	return s.entries.Fits(changed, r.entries, r.bytes)
}

// makeRoom reports whether a write that is too large fits without its tombstones of blocks. If so, it backdates them,
// so that all members drop them soon. Fingerprints then take their place. s.mu is held.
func (s *Store) makeRoom(written []Entry, now time.Time) bool {
	larger := s.room.half()
	for _, e := range written {
		if tombstoneDate(e) != "" {
			larger.entries++
		}
	}
	if !s.fits(written, larger) || !s.fits(written, s.room) {
		return false
	}
	for i, e := range written {
		if tombstoneDate(e) != "" {
			e.Version = withoutDeletionDate(e.Version)
			written[i] = withDeletionDate(e, overdueTime(now))
		}
	}
	return true
}
