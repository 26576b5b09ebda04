package disk

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// Each line stays with its counter, also in a parser that has read other lines before.
func TestBlocksKeepLines(t *testing.T) {
	r := rule(t, algorithms[0], 100, time.Hour)
	state, _ := r.Take(algorithm.State{}, start, 10)
	p := parser{seed: owner.NewSharedSeed(seed)}
	var b block
	for _, lines := range [][]owner.Line{{7, 0, 4000}, {0, 0, 0}} {
		b.reset()
		for i, line := range lines {
			b.add(&owner.Entry{Name: []byte{'a', byte(i)}, Rule: r, State: r.Ship(state, start), Line: line})
		}
		if err := p.parse(b.seal(start)[blockHead:]); err != nil {
			t.Fatal(err)
		}
		for i, line := range lines {
			if p.entries[i].Line != line {
				t.Errorf("counter %d has the line %d, want %d", i, p.entries[i].Line, line)
			}
		}
	}
}
