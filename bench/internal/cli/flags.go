// Package cli has the start, the flags and the headings that the benchmarks have in common.
package cli

import (
	"fmt"
	"slices"
	"strings"
)

// Subset parses a flag that narrows a list down to some of its initial elements.
func Subset(list *[]string) func(string) error {
	known := *list
	return func(value string) error {
		*list = nil
		if value == "none" {
			return nil
		}
		for name := range strings.SplitSeq(value, ",") {
			if !slices.Contains(known, name) {
				return fmt.Errorf("%q is not one of %s", name, strings.Join(known, ", "))
			}
			*list = append(*list, name)
		}
		return nil
	}
}
