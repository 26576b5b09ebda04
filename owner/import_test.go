package owner

import (
	"bytes"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// However many counters come at once, and whichever of them are there already: all are there then.
func TestImportOfMany(t *testing.T) {
	longtest.Skip(t)
	rapid.Check(t, func(t *rapid.T) {
		rule, err := algorithm.NewRule(per(1000, time.Hour, limit.FixedWindow))
		if err != nil {
			t.Fatal(err)
		}
		from, to := holding(Config{Partitions: 1}), holding(Config{Partitions: 1})
		from.layout.large, to.layout.large = 128, 128
		for range rapid.IntRange(1, 4).Draw(t, "times") {
			first, n := rapid.IntRange(0, 2000).Draw(t, "first"), rapid.IntRange(1, 2000).Draw(t, "n")
			for i := first; i < first+n; i++ {
				if _, err := answer(from, start, on(from, key(i), rule)); err != nil {
					t.Fatal(err)
				}
			}
			var entries []Entry
			for at, done := Cursor(0), false; !done; {
				entries, at, done = from.ExportChanges(entries, 0, start, at, Changes{})
			}
			if err := to.Import(0, start, entries); err != nil {
				t.Fatal(err)
			}
			check(t, to)
		}
		all := func(tab *Table) (text []byte) {
			entries, _, done := tab.Export(0, start, 0, 10_000)
			if !done {
				t.Fatal("there are more")
			}
			for i := range entries {
				text = AppendEntry(text, &entries[i])
			}
			return text
		}
		if !bytes.Equal(all(from), all(to)) {
			t.Fatal("the tables differ")
		}
	})
}
