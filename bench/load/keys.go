// Package load names the keys of the benchmarks.
package load

import "fmt"

// Name is key number i.
func Name(i int) string { return fmt.Sprintf("customer-%08d", i) }
