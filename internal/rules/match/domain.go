package match

import (
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
)

// Domain returns the limits of an Envoy domain, or nil if there is no such domain.
func (s *Table) Domain(name string) *descriptor.Domain {
	if e := s.domains[name]; e.exists() {
		return e.domain
	}
	return nil
}

// Domains returns the names of all domains, sorted.
func (s *Table) Domains() []string { return slices.Sorted(maps.Keys(s.domains)) }

// ValueHasher returns the Hasher for descriptor values in metrics and logs. It returns nil unless the
// set belongs to a node that hashes names.
func (s *Table) ValueHasher() descriptor.Hasher {
	if s.dir.keys.Namer == nil {
		return nil
	}
	return s.dir.keys.Namer
}
