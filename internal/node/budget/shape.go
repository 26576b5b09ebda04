package budget

import (
	"math"
	"slices"
)

// A shape has the number of owners in each zone. Without zones, each owner is a zone of its own.
type shape []int

// shapeOf returns the shape of owners with these zones. It ignores the zones while only some owners have one. Otherwise
// the last node to get its zone would count as a tiny zone, and the cluster could be full in the middle of an upgrade.
func shapeOf(zones []string) shape {
	if slices.Contains(zones, "") {
		return slices.Repeat(shape{1}, len(zones))
	}
	var s shape
	index := map[string]int{}
	for _, zone := range zones {
		i, known := index[zone]
		if !known {
			i = len(s)
			index[zone] = i
			s = append(s, 0)
		}
		s[i]++
	}
	return s
}

func (s shape) owners() (sum int) {
	for _, size := range s {
		sum += size
	}
	return sum
}

// share returns the part of all partitions that the fullest node owns or replicates if the ring is even.
//
// It is the fullest node's share and not this node's, because an owner that accepts a counter also makes
// its replica node keep that counter.
func (s shape) share() float64 {
	owners := float64(s.owners())
	if owners <= 2 {
		return 1
	}
	if len(s) == 1 {
		return 2 / owners
	}
	// The owners outside a zone divide its replicas among themselves. Those in the smallest zone get the most.
	replicasFrom := func(size int) float64 { return float64(size) / owners / (owners - float64(size)) }
	share := 1/owners - replicasFrom(slices.Min(s))
	for _, size := range s {
		share += replicasFrom(size)
	}
	return min(1, share)
}

// shareAfterFailure returns the highest share after the loss of any one node or zone.
func (s shape) shareAfterFailure() float64 {
	highest := s.share()
	for i, size := range s {
		if slices.Index(s, size) < i { // a zone of this size has been tried
			continue
		}
		highest = max(highest, s.without(i, 1).share())
		if len(s) > 1 {
			highest = max(highest, s.without(i, size).share())
		}
	}
	return highest
}

// without returns the shape after a zone has lost so many owners.
func (s shape) without(zone, owners int) shape {
	rest := slices.Clone(s)
	rest[zone] -= owners
	return slices.DeleteFunc(rest, func(size int) bool { return size == 0 })
}

// partitionsFor returns how many partitions a node with that share may have. It allows for an uneven ring, and for
// the copies that a node keeps until a handoff is complete. Building the real rings for every failure would take
// seconds in a large cluster.
func partitionsFor(share float64, partitions int) int {
	even := share * float64(partitions)
	return min(partitions, int(math.Ceil(1.1*even+3*math.Sqrt(even))))
}
