package live

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// setRules makes set the cluster's rules, and enforces it with this node's additions. s.mu is held.
func (s *Store) setRules(set *rules.Set) {
	if s.rules.Swap(set) != set {
		s.enforce()
	}
}

// enforce combines the cluster's rules with this node's additions. s.mu is held.
func (s *Store) enforce() {
	set := s.Rules()
	if len(s.addedTiers) > 0 {
		set, _ = set.WithLenient(s.addedTiers) // each tier has been checked
	}
	s.enforced.Store(set)
}

// affectsAdditions reports whether a change of e can change what the configured rules add.
func affectsAdditions(e Entry) bool {
	about, _ := recorded(e.Name)
	return about.Kind == rules.TierEntity || e.Name == trackedRecord
}

// startAdditions enforces what c adds to the cluster's rules. c is what the node starts with.
func (s *Store) startAdditions(c *configured) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.additions = newAdditions(c)
	s.addedTiers = s.additions.bodies(s.entries)
	s.enforce()
}

// editAdditions stops enforcing the additions that an edit of the configured rules has replaced.
func (s *Store) editAdditions(c *configured) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.additions.dropEdited(c)
	s.addedTiers = s.additions.bodies(s.entries)
	s.enforce()
}

// tiersWithAdditions returns the sorted names of the tiers in which this node enforces additions.
func (s *Store) tiersWithAdditions() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	for name := range s.addedTiers {
		names = append(names, name.Name)
	}
	slices.Sort(names)
	return names
}
