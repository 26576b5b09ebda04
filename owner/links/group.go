package links

import "slices"

// A groupSearch looks for the largest group of owners that can all reach each other. Nodes that have the same
// notices find the same group, so they need no vote.
type groupSearch struct {
	owners  []int
	apart   func(a, b int) bool // the link between the two is broken
	serving func(owner int) bool
}

// largest returns the largest group that it finds. Among groups of equal size, it prefers more serving owners, so
// that the choice stays the same once the other owners have withdrawn.
//
// An exact search would take exponential time. This search is exact for up to six owners.
func (s groupSearch) largest() []int {
	byDamage := s.sortedByDamage(s.owners)
	serving := slices.DeleteFunc(slices.Clone(byDamage), func(owner int) bool { return !s.serving(owner) })
	best := s.extend(s.extend(nil, serving), byDamage)
	for _, first := range s.owners {
		reached := slices.DeleteFunc(slices.Clone(s.owners), func(other int) bool { return s.apart(first, other) })
		if len(reached) < len(best) || len(reached) == len(s.owners) {
			continue // its groups are too small, or it is in every group anyway
		}
		group := s.extend([]int{first}, s.sortedByDamage(reached))
		if len(group) > len(best) || len(group) == len(best) && s.countServing(group) > s.countServing(best) {
			best = group
		}
	}
	return best
}

// sortedByDamage sorts a copy of the owners by the number of broken links that each has among them.
func (s groupSearch) sortedByDamage(owners []int) []int {
	damage := make(map[int]int, len(owners))
	for _, a := range owners {
		count := 0
		for _, b := range owners {
			if s.apart(a, b) {
				count++
			}
		}
		damage[a] = count
	}
	sorted := slices.Clone(owners)
	slices.SortStableFunc(sorted, func(a, b int) int { return damage[a] - damage[b] })
	return sorted
}

// extend adds each of the candidates that reaches the whole group.
func (s groupSearch) extend(group, candidates []int) []int {
	for _, candidate := range candidates {
		excluded := slices.ContainsFunc(group, func(owner int) bool { return owner == candidate || s.apart(owner, candidate) })
		if !excluded {
			group = append(group, candidate)
		}
	}
	return group
}

func (s groupSearch) countServing(group []int) (count int) {
	for _, owner := range group {
		if s.serving(owner) {
			count++
		}
	}
	return count
}
