package live

import (
	"maps"

	"github.com/ringlimit/ringlimit/membership"
)

// Two nodes that take changes in a different order, or in different batches, pass through different
// digests. So a member may not know the digest of a node that asks it for rules, although the node
// lacks only one entry. But the member knows its own earlier digests, and the node knows which of
// those it includes. Naming them spares the two a comparison of all their entries.

// recentDigests is how many of its own earlier digests a store names.
const recentDigests = 64

// memberDigests are two digests of one member that a store includes.
type memberDigests struct{ announced, pulled uint64 }

// Included returns digests whose entries this store has, or has in later versions: its own recent
// digests, and the latest that it knows of each member.
func (s *Store) Included() []uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	digests := s.entries.EarlierDigests(recentDigests)
	for _, d := range s.included {
		digests = append(digests, d.announced, d.pulled)
	}
	return digests
}

// Latest returns the digest that this store had last among those given, for [Store.Since]. It is
// false if the store remembers none of them.
func (s *Store) Latest(digests []uint64) (latest uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries.Latest(digests)
}

// noteAnnounced notes the digest that a member has announced, if the store has had the same digest.
// A pull from the member is no proof of that digest: the member may have restarted in between, and
// lost entries.
func (s *Store) noteAnnounced(member membership.NodeID, digest uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.entries.Had(digest) {
		s.included[member] = memberDigests{digest, s.included[member].pulled}
	}
}

// notePulled notes that the store includes what a member had when it was asked.
func (s *Store) notePulled(member membership.NodeID, digest uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.included[member] = memberDigests{s.included[member].announced, digest}
}

// forgetAbsent drops the digests of members that are gone.
func (s *Store) forgetAbsent(present map[membership.NodeID]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.included, func(id membership.NodeID, _ memberDigests) bool { return !present[id] })
}

// includesAll reports whether the store has all that the other members have announced.
func (s *Store) includesAll() bool {
	members := s.otherMembers()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range members {
		digest := m.Rules.Digest
		known := s.included[m.ID]
		if digest != 0 && !s.entries.Had(digest) && digest != known.announced && digest != known.pulled {
			return false
		}
	}
	return true
}
