package owner

import (
	"bytes"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// copies is what somebody has who is given all changes: each counter as it was last.
type copies map[string][]byte

func (c copies) take(t *Table, p int, which Changes) (n int) {
	var entries []Entry
	for from, done := Cursor(0), false; !done; {
		entries, from, done = t.ExportChanges(entries[:0], p, start, from, which)
		for i := range entries {
			c[string(entries[i].Name)] = AppendEntry(nil, &entries[i])
		}
		n += len(entries)
	}
	return n
}

// Whoever is given all changes has what the table has, and gets nothing twice.
func TestChangesAreComplete(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tab := holding(Config{Partitions: 2})
		tab.layout.large = 8
		var rules []*algorithm.Rule
		for i, a := range algorithms {
			s := per(20+int64(i), time.Hour, a)
			if a == limit.LeakyBucket {
				s.Burst = 20
			}
			r, err := algorithm.NewRule(s)
			if err != nil {
				t.Fatal(err)
			}
			rules = append(rules, r)
		}
		there := copies{}
		t.Repeat(map[string]func(*rapid.T){
			"charge": func(t *rapid.T) {
				for range rapid.IntRange(1, 30).Draw(t, "charges") {
					c := on(tab, key(rapid.IntRange(0, 60).Draw(t, "key")), rapid.SampledFrom(rules).Draw(t, "rule"))
					if _, err := answer(tab, start, c); err != nil {
						t.Fatal(err)
					}
				}
			},
			"import": func(t *rapid.T) {
				p := rapid.IntRange(0, 1).Draw(t, "partition")
				entries, _, _ := tab.Export(p, start, 0, 10)
				for i := range entries {
					entries[i].Rule = rapid.SampledFrom(rules).Draw(t, "rule")
				}
				if err := tab.Import(p, start, entries); err != nil {
					t.Fatal(err)
				}
			},
			"take": func(t *rapid.T) {
				there.take(tab, rapid.IntRange(0, 1).Draw(t, "partition"), Changes{})
			},
			"lose": func(t *rapid.T) { // what was copied last
				lost := copies{}
				p := rapid.IntRange(0, 1).Draw(t, "partition")
				lost.take(tab, p, Changes{})
				var ids []ID
				for name := range lost {
					ids = append(ids, Seed(7).ID([]byte(name)))
				}
				tab.MarkChanged(p, ids)
			},
			"": func(t *rapid.T) { check(t, tab) },
		})
		for p := range 2 {
			changed := tab.Changed(p, start)
			if n := there.take(tab, p, Changes{}); n != changed {
				t.Fatalf("%d counters came; %d were announced", n, changed)
			}
			if n := there.take(tab, p, Changes{}); n != 0 || tab.Changed(p, start) != 0 {
				t.Fatalf("%d counters came again", n)
			}
			all, _, done := tab.Export(p, start, 0, 1000)
			for i := range all {
				if is := AppendEntry(nil, &all[i]); !done || !bytes.Equal(is, there[string(all[i].Name)]) {
					t.Fatalf("%s is %x; the copy is %x", all[i].Name, is, there[string(all[i].Name)])
				}
			}
			if n := there.take(tab, p, Changes{Unchanged: true}); n != len(all) {
				t.Fatalf("%d of %d counters came when all were asked for", n, len(all))
			}
		}
	})
}

// Counters of a rule that is left out stay marked.
func TestChangesByRule(t *testing.T) {
	tab := holding(Config{Partitions: 1})
	long, brief := mustRule(t, per(10, time.Hour, limit.FixedWindow)), mustRule(t, per(10, time.Minute, limit.FixedWindow))
	for i := range 1000 {
		answer(tab, start, on(tab, key(i), []*algorithm.Rule{long, brief}[i%2]))
	}
	only := func(r *algorithm.Rule) bool { return r.ID() == long.ID() }
	for _, want := range []struct {
		which Changes
		n     int
	}{
		{Changes{Rule: only}, 500}, {Changes{Rule: only}, 0}, {Changes{Rule: only, Unchanged: true}, 500},
		{Changes{}, 500}, {Changes{}, 0},
	} {
		if n := (copies{}).take(tab, 0, want.which); n != want.n {
			t.Errorf("%+v: %d counters; want %d", want.which, n, want.n)
		}
	}
}
