// Package sorting sorts like package slices, with much less machine code.
//
// The compiler makes a copy of [slices.SortFunc] for each type of element, and each copy adds about 30 kB to every
// program that embeds a node. The functions here share one copy. They are somewhat slower and they allocate, so use
// package slices to sort very long lists, or to sort while a check waits.
package sorting

import (
	"iter"
	"slices"
	"sort"
)

// Sort is like [slices.SortFunc].
func Sort[E any](s []E, compare func(a, b E) int) {
	if len(s) > 1 {
		sort.Slice(s, func(i, j int) bool { return compare(s[i], s[j]) < 0 })
	}
}

// Stable is like [slices.SortStableFunc].
func Stable[E any](s []E, compare func(a, b E) int) {
	if len(s) > 1 {
		sort.SliceStable(s, func(i, j int) bool { return compare(s[i], s[j]) < 0 })
	}
}

// Sorted is like [slices.SortedFunc].
func Sorted[E any](seq iter.Seq[E], compare func(a, b E) int) []E {
	s := slices.Collect(seq)
	Sort(s, compare)
	return s
}
