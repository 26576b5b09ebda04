package disk

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// FuzzParse: whatever is in a file is refused or read, and what is read can be written.
func FuzzParse(f *testing.F) {
	var b block
	for _, a := range algorithms {
		r := rule(f, a, 100, time.Hour)
		s, _ := r.Take(algorithm.State{}, start, 10)
		b.add(&owner.Entry{Name: []byte("name"), Rule: r, State: r.Ship(s, start)})
		f.Add(b.seal(start)[blockHead:])
		b.reset()
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		p := parser{seed: owner.NewSharedSeed(seed)}
		if len(body) < countersAt-blockHead || p.parse(body) != nil {
			return
		}
		var again block
		for i := range p.entries {
			again.add(&p.entries[i])
		}
		if again.empty() {
			return
		}
		q := parser{seed: owner.NewSharedSeed(seed)}
		if err := q.parse(again.seal(p.wall)[blockHead:]); err != nil || len(q.entries) != len(p.entries) || q.wall != p.wall {
			t.Fatalf("%v: %d of %d counters came back", err, len(q.entries), len(p.entries))
		}
	})
}
