package owner

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// Law: logs give back what was put, whichever blocks are freed and moved, and
// hold no chunk but what the blocks need.
func TestLogsEqualMap(t *testing.T) {
	type held struct {
		b   block
		log []algorithm.Stamp
	}
	shapes := []block{packedShape(1), packedShape(5), packedShape(maxPacked), ringShape(4), ringShape(5), ringShape(64), ringShape(300)}
	rapid.Check(t, func(t *rapid.T) {
		var l logs
		m := map[ID]*held{}
		next := uint64(0)
		t.Repeat(map[string]func(*rapid.T){
			"allocate": func(t *rapid.T) {
				for range rapid.IntRange(1, 40).Draw(t, "n") {
					shape := rapid.SampledFrom(shapes).Draw(t, "shape")
					next++
					id := ID{Lo: next}
					before, need := l.bytes(), l.need(shape)
					b := l.allocate(id, shape)
					if got := l.bytes() - before; got != need {
						t.Fatalf("allocate took %d bytes; need says %d", got, need)
					}
					for i := range l.at(b) {
						l.at(b)[i] = algorithm.Stamp{At: int64(next), Cost: int64(i)}
					}
					m[id] = &held{b, slices.Clone(l.at(b))}
				}
			},
			"free": func(t *rapid.T) {
				n := rapid.IntRange(1, 40).Draw(t, "n")
				for id, h := range m {
					delete(m, id)
					before := l.bytes()
					moved, ok, released := l.free(h.b)
					if ok {
						m[moved].b = h.b
					}
					if got := before - l.bytes(); got != released {
						t.Fatalf("free gave back %d bytes and says %d", got, released)
					}
					if n--; n == 0 {
						break
					}
				}
			},
			"": func(t *rapid.T) {
				var useful int64
				for id, h := range m {
					if got := l.at(h.b); !slices.Equal(got, h.log) || cap(got) != len(got) {
						t.Fatalf("the log of %v is %v with capacity %d; want %v", id, got, cap(got), h.log)
					}
					useful += h.b.chunkBytes()>>h.b.shared() + 1
				}
				var unused int64
				for _, shape := range shapes {
					unused += shape.chunkBytes() - shape.chunkBytes()>>shape.shared()
				}
				if l.bytes() > useful+unused || len(m) == 0 && l.bytes() != 0 {
					t.Fatalf("%d bytes are held for %d", l.bytes(), useful)
				}
			},
		})
	})
}

// Law: a slot gives back the log that was kept in it, with any times and costs, wherever the log begins in its ring buffer.
func TestLawALogIsStoredWithoutLoss(t *testing.T) {
	rule := mustRule(t, per(limit.MaxLimit, limit.MaxWindow, limit.SlidingWindow))
	rapid.Check(t, func(t *rapid.T) {
		tab := holding(Config{Partitions: 1})
		c := on(tab, "client", rule)
		decide(t, tab, start, c)
		p := &tab.partitions[0]
		at, _ := p.find(c.ID)
		for range 5 {
			stamps := rapid.IntRange(1, 40).Draw(t, "stamps")
			ring := make([]algorithm.Stamp, stamps+rapid.IntRange(0, 3).Draw(t, "spare"))
			state := algorithm.State{B: int64(rapid.IntRange(0, len(ring)-1).Draw(t, "oldest")), C: int64(stamps), Log: ring}
			timeBits, costBits := rapid.IntRange(0, 55).Draw(t, "time bits"), rapid.IntRange(0, 47).Draw(t, "cost bits")
			var want []algorithm.Stamp
			now := start
			for i := range stamps {
				now += rapid.Int64Range(1, 1<<timeBits).Draw(t, "pause")
				want = append(want, algorithm.Stamp{At: now, Cost: rapid.Int64Range(1, 1<<costBits).Draw(t, "cost")})
				ring[(int(state.B)+i)%len(ring)] = want[i]
				state.A += want[i].Cost
			}
			p.keep(at.slot(), logOf(at.slot(), rule), rule, &state)
			got := p.state(at.slot(), rule)
			if log := slices.Concat(stampsOf(&got)); !slices.Equal(log, want) || got.A != state.A {
				t.Fatalf("got %v with the sum %d, want %v", log, got.A, want)
			}
		}
		check(t, tab)
	})
}

// A slot has 32 bits for where its name lies. Names beyond that are refused
// like any counter that does not fit, and do not wrap around.
func TestNamesBeyondThePointer(t *testing.T) {
	tab := holding(Config{Partitions: 1})
	tab.layout.maxText = 1000
	rule := mustRule(t, per(5, 1e9, limit.FixedWindow))
	full := 0
	for i := range 20 {
		_, err := answer(tab, start, on(tab, key(i)+strings.Repeat("x", 100), rule))
		if err == ErrFull {
			full++
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if full == 0 || tab.Stats().Counters != int64(20-full) || tab.partitions[0].segment(0).names.bytes() > 1000 {
		t.Fatalf("%d of 20 refused, %d counters, %d bytes of names", full, tab.Stats().Counters, tab.partitions[0].segment(0).names.bytes())
	}
	check(t, tab)
	// Once they equal fresh ones, their names make room.
	if _, err := answer(tab, start+2e9, on(tab, "new"+strings.Repeat("x", 100), rule)); err != nil {
		t.Fatal(err)
	}
	check(t, tab)
}
