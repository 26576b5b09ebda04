package rules

import (
	"maps"
	"slices"
)

// ClientsWithRule returns how many clients have a rule of their own with this name. If there are no
// more than most, it also returns their sorted ids.
func (s *Set) ClientsWithRule(name string, most int) (ids []string, count int) {
	clients := s.index.withRule.Get(name)
	if clients.Len() <= most {
		ids = slices.Sorted(clients.Keys())
	}
	return ids, clients.Len()
}

// Tiers returns the sorted names of the tiers.
func (s *Set) Tiers() []string { return slices.Sorted(maps.Keys(s.tiers.byName)) }

// IPv6Prefix returns how many bits of an IPv6 address identify a client; see [Set.WithIPv6Prefix].
func (s *Set) IPv6Prefix() int { return s.dir.networks.prefix.Bits() }
