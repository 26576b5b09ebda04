// Package spelling compares names, so that a message can suggest the name that somebody has mistyped.
package spelling

import "slices"

// Similarity returns the share of their letters that two names have in the same order, from 0 to 1. Unlike the edit
// distance, it does not favor short names: TOKEN is nearer to TOKEN_FILE than to JOIN.
func Similarity(a, b string) float64 {
	if a == b {
		return 1
	}
	common := make([]int, len(b)+1) // the longest common subsequence of a[:i] and each prefix of b
	for i := range len(a) {
		previous := slices.Clone(common)
		for j := range len(b) {
			if a[i] == b[j] {
				common[j+1] = previous[j] + 1
			} else {
				common[j+1] = max(common[j], previous[j+1])
			}
		}
	}
	return 2 * float64(common[len(b)]) / float64(len(a)+len(b))
}
