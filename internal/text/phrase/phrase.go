// Package phrase keeps messages short, however long the names and lists in them are.
package phrase

import (
	"fmt"
	"slices"
	"strings"
)

// Clip cuts a text that has more than maxBytes, without splitting a character, and marks the cut with "…".
func Clip(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxBytes], "") + "…"
}

// FirstFew returns the first items. If there are more than most, the last item is "and 7 more".
func FirstFew(items []string, most int) []string {
	if len(items) <= most {
		return items
	}
	return append(slices.Clip(items[:most]), fmt.Sprintf("and %d more", len(items)-most))
}

// List returns "a, b, c and 7 more". It names a single further item, which is as short as counting it.
func List(items []string, most int) string {
	if len(items) <= most+1 {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:most], ", "), len(items)-most)
}
