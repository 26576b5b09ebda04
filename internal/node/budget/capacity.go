package budget

import "slices"

// Capacity returns how much memory a cluster has for counters, without their replicas and the reserve for a failure.
// All owners use only as much memory as the smallest has. The result ignores zones, and is in the unit of smallest.
func Capacity(owners int, smallest float64) float64 {
	return smallest / slices.Repeat(shape{1}, owners).shareAfterFailure()
}
