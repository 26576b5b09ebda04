// Package load names the keys of the benchmarks, and the loads of the peak benchmark.
package load

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// maxKeys bounds a spread: all names are kept in memory.
const maxKeys = 10_000_000

// ParseSpread returns the number of keys in "one", "uniform-10k", "uniform-1M" or "uniform-500".
func ParseSpread(text string) (int, error) {
	if text == "one" {
		return 1, nil
	}
	count, isUniform := strings.CutPrefix(text, "uniform-")
	n, err := strconv.Atoi(strings.NewReplacer("k", "000", "M", "000000").Replace(count))
	if !isUniform || err != nil || n < 1 || n > maxKeys {
		return 0, fmt.Errorf("keys: %q must be one or uniform-N, with N from 1 to 10M, such as uniform-10k", text)
	}
	return n, nil
}

// Cell is a place in the table: how many callers ask for which keys.
type Cell struct {
	Callers int    `json:"callers"`
	Keys    string `json:"keys"` // see ParseSpread
}

// String is the cell for people.
func (c Cell) String() string { return Callers(c.Callers) + ", " + c.Keys }

// Callers is a number of them for people.
func Callers(n int) string { return english.Plural(n, "caller", "") }

// nameWidth is the length of every key.
const nameWidth = 17

// Name is key number i.
func Name(i int) string { return fmt.Sprintf("customer-%08d", i) }

// Keys is a random sequence of keys, the same for every rival. Each is computed from its place,
// because callers that read a table would wait for memory.
type Keys struct {
	names string // all of them, one after the other
	count int
}

// NewKeys returns a sequence of so many different keys.
func NewKeys(count int) *Keys {
	var names strings.Builder
	names.Grow(count * nameWidth)
	for i := range count {
		names.WriteString(Name(i))
	}
	return &Keys{names: names.String(), count: count}
}

// At is the key at a place of the sequence.
func (k *Keys) At(place int64) string {
	var random rand.PCG
	random.Seed(1, uint64(place))
	i := int(random.Uint64() % uint64(k.count))
	return k.names[i*nameWidth : (i+1)*nameWidth]
}
