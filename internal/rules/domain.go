package rules

import (
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/descriptor"
)

// Domain returns the limits of an Envoy domain, or nil if there is no such domain.
func (s *Set) Domain(name string) *descriptor.Domain {
	if e := s.domains[name]; e.exists() {
		return e.domain
	}
	return nil
}

// Domains returns the names of all domains, sorted.
func (s *Set) Domains() []string { return slices.Sorted(maps.Keys(s.domains)) }

// ValueHasher returns the Hasher for descriptor values in metrics and logs. It returns nil unless the
// set belongs to a node that hashes names.
func (s *Set) ValueHasher() descriptor.Hasher {
	if s.dir.keys.Namer == nil {
		return nil
	}
	return s.dir.keys.Namer
}

// ForLog prepares changes for logging. It hides the keys that the node hides. If the node hashes names, ForLog also
// removes the details of changes to domains, because they contain descriptor values.
func (s *Set) ForLog(changes []Change) []Change {
	if s.dir.keys.Namer == nil && !s.dir.keys.Hiding.Hides() {
		return changes
	}
	logged := slices.Clone(changes)
	for i, c := range logged {
		if c.Entity.Kind == DomainEntity && s.dir.keys.Namer != nil {
			logged[i] = Change{Entity: c.Entity, Field: c.Field, From: "(hidden)", To: "(hidden)"}
		} else {
			logged[i] = c.withHiddenKey(s.dir.keys.Hiding.Logged)
		}
	}
	return logged
}
