package region

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

func TestLawPartsAddUpToTheLimit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		spec := limit.Spec{Algorithm: limit.TokenBucket, Window: time.Millisecond, Scope: limit.ScopeGlobal}
		spec.Limit, spec.Burst = rapid.Int64Range(1, limit.MaxLimit).Draw(t, "limit"), rapid.Int64Range(1, 1<<40).Draw(t, "burst")
		rule, err := algorithm.NewRule(spec)
		if err != nil {
			t.Fatal(err)
		}
		weights := map[string]int64{}
		for i, w := range rapid.SliceOfN(rapid.Int64Range(1, rules.MaxWeight), 1, rules.MaxRegions).Draw(t, "weights") {
			weights[fmt.Sprint("r", i)] = w
		}
		var sum limit.Part
		for name := range weights {
			own := begin(name, weights).Part(1, rule)
			sum = limit.Part{Limit: sum.Limit + own.Limit, Capacity: sum.Capacity + own.Capacity}
			part := rule.WithPart(own)
			travelled, err := algorithm.ParseSpec(algorithm.EncodeSpec(part.Spec))
			if err != nil || travelled != part.Spec || part.WholeID() != rule.ID() || part.Capacity() != own.Capacity || part.Share(2).Capacity() > own.Capacity {
				t.Fatalf("%s of %+v: %v", algorithm.EncodeSpec(part.Spec), own, err)
			}
		}
		if sum != (limit.Part{Limit: rule.Limit, Capacity: rule.Capacity()}) {
			t.Fatalf("the parts are %+v together", sum)
		}
	})
}

func TestWhenAPartChanges(t *testing.T) {
	const minute = int64(time.Minute)
	two, three := map[string]int64{"a": 1, "b": 1}, map[string]int64{"a": 1, "b": 1, "c": 1}
	none := func(string) bool { return false }
	all := algorithms(time.Hour)
	fixed, log := all[2], all[3]
	want := func(h *History, at int64, ofFixed, ofLog int64) {
		t.Helper()
		if f, l := h.Part(at*minute, fixed).Limit, h.Part(at*minute, log).Limit; f != ofFixed || l != ofLog {
			t.Errorf("%s has %d of a fixed window and %d of a log at minute %d; want %d and %d", h.Region, f, l, at, ofFixed, ofLog)
		}
	}
	a, b := begin("a", two), begin("b", two)
	want(a, 600, 3000, 3000) // it has heard of nobody
	a, b = a.after(600*minute, map[string]*History{"b": b}, none), b.after(600*minute, map[string]*History{"a": a}, none)

	a = a.with(610*minute, three)
	c := begin("c", three).after(610*minute, map[string]*History{"a": a, "b": b}, none)
	want(a, 611, 3000, 2000)
	want(c, 900, 0, 0) // b may still use half
	b = b.with(620*minute, three)
	c = c.after(625*minute, map[string]*History{"a": a, "b": b}, none)
	want(c, 659, 0, 0)
	want(a, 660, 2000, 2000)
	want(c, 660, 2000, 0)
	want(c, 680, 2000, 0) // leases of b may have been spent until then
	want(c, 681, 2000, 2000)

	a = a.after(625*minute, map[string]*History{"b": b, "c": c}, none)
	want(begin("b", three).after(700*minute, map[string]*History{"a": a}, none), 700, 2000, 2000) // it has lost its data

	c = c.with(800*minute, map[string]int64{"c": 1}).after(801*minute, nil, func(string) bool { return true })
	want(c, 839, 2000, 2000)
	want(c, 862, 6000, 6000)
}

func FuzzHistory(f *testing.F) {
	f.Add(begin("a", map[string]int64{"a": 1, "b": 2}).with(7, map[string]int64{"b": 1}).encode())
	f.Add([]byte(`{"eras":[{"weights":{"a":-1}}]}`))
	rule := algorithms(time.Hour)[0]
	f.Fuzz(func(t *testing.T, text []byte) {
		theirs, _ := parseHistory(text)
		if theirs == nil {
			return
		}
		own := begin("a", map[string]int64{"a": 1, "b": 1}).after(1e18, map[string]*History{"b": theirs.shifted(5)}, func(string) bool { return false })
		if _, err := parseHistory(own.encode()); err != nil || own.Part(1e18, rule).Limit > whole/2 {
			t.Errorf("%s: %v", own.encode(), err)
		}
	})
}
