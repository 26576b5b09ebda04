package report

import (
	"bytes"
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/bench/rival"
)

var cell = load.Cell{Callers: 64, Keys: "one"}

func place(rival string) Place { return Place{rival, cell} }

// at is a sample with a rate.
func at(rate float64) Sample {
	return Sample{Checks: int64(rate), Took: time.Second, P50: 1500 * time.Nanosecond, Client: time.Second, Server: 2 * time.Second}
}

func TestFiguresOfASample(t *testing.T) {
	s := Sample{Checks: 4000, Took: 2 * time.Second, P50: 1500, P99: 2500, Client: 8 * time.Millisecond, Server: 4 * time.Millisecond}
	for name, tt := range map[string]struct {
		m    Metric
		want float64
	}{
		"rate": {Rate, 2000}, "p50": {P50, 1.5}, "p99": {P99, 2.5}, "client": {ClientCPU, 2},
		"server": {ServerCPU, 1},
	} {
		if got := tt.m(s); math.Abs(got-tt.want) > 1e-9 {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestMedians(t *testing.T) {
	for _, tt := range []struct {
		values []float64
		want   Figure
	}{
		{[]float64{3}, Figure{3, 3, 3}},
		{[]float64{4, 2}, Figure{3, 2, 4}},
		{[]float64{9, 1, 2}, Figure{2, 1, 9}},
		{[]float64{1, 8, 2, 4}, Figure{3, 1, 8}},
	} {
		if got := FigureOf(tt.values); got != tt.want {
			t.Errorf("%v: %+v, want %+v", tt.values, got, tt.want)
		}
	}
}

// A ratio is the median of the rounds' ratios, not the ratio of medians; a round that
// lacks one of the two does not count.
func TestRatio(t *testing.T) {
	r := NewResults(4)
	for round, rates := range [][2]float64{{100, 10}, {200, 100}, {900, 300}} {
		r.Add(round, place("ours"), at(rates[0]))
		r.Add(round, place("theirs"), at(rates[1]))
	}
	r.Add(3, place("ours"), at(1))
	got, ok := r.Ratio(place("ours"), place("theirs"))
	if want := (Figure{3, 2, 10}); !ok || got != want {
		t.Errorf("%+v, %v; want %+v", got, ok, want)
	}
	if f, ok := r.Figure(place("ours"), Rate); !ok || f.Median != 150 {
		t.Errorf("rate %+v, %v", f, ok)
	}
	if _, ok := r.Ratio(place("ours"), place("nobody")); ok {
		t.Error("a ratio to nobody")
	}
}

// What failed once is not counted, whatever it did before or does afterwards.
func TestFailedIsNotCounted(t *testing.T) {
	r := NewResults(2)
	r.Add(0, place("x"), at(5))
	r.Fail(place("x"), "a wrong verdict")
	r.Add(1, place("x"), at(5))
	if _, ok := r.Figure(place("x"), Rate); ok {
		t.Error("counted")
	}
	var b bytes.Buffer
	if err := r.Cells(&b, []load.Cell{cell}, []Group{{"g", []string{"x"}}}); err != nil || !strings.Contains(b.String(), "x is not counted here: a wrong verdict") {
		t.Errorf("%q, %v", b.String(), err)
	}
}

// A ratio is turned round when its sides are.
func TestRatioLaw(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := NewResults(5)
		for round := range 5 {
			r.Add(round, place("a"), at(float64(rapid.IntRange(1, 1e6).Draw(t, "a"))))
			r.Add(round, place("b"), at(float64(rapid.IntRange(1, 1e6).Draw(t, "b"))))
		}
		ab, _ := r.Ratio(place("a"), place("b"))
		ba, _ := r.Ratio(place("b"), place("a"))
		if math.Abs(ab.Median*ba.Median-1) > 1e-9 || math.Abs(ab.Min*ba.Max-1) > 1e-9 {
			t.Fatalf("%+v, %+v", ab, ba)
		}
		if ab.Min > ab.Median || ab.Median > ab.Max {
			t.Fatalf("out of order: %+v", ab)
		}
	})
}

// Every comparison is of rivals that exist, and says something of its own.
func TestComparisons(t *testing.T) {
	rivals, said := map[string]bool{}, map[string]bool{}
	for _, e := range rival.All() {
		rivals[e.Name] = true
	}
	for _, c := range Comparisons() {
		if !rivals[c.Ours.Rival] || !rivals[c.Peer.Rival] || said[c.What] {
			t.Errorf("%+v", c)
		}
		said[c.What] = true
	}
}

// What was not run is left out.
func TestCompare(t *testing.T) {
	r := NewResults(3)
	for round, rate := range []float64{100, 200, 600} {
		r.Add(round, place("ours"), at(rate))
		r.Add(round, place("peer"), at(50))
	}
	side := func(rival string) Side { return Side{rival, cell.Keys} }
	all := []Comparison{{"ours / peer", side("ours"), side("peer")}, {"ours / absent", side("ours"), side("absent")}}
	var b bytes.Buffer
	want := `| checks/s over those of the peer (min–max) | 1 caller |       64 callers | 256 callers |
| ----------------------------------------- | -------: | ---------------: | ----------: |
| ours / peer                               |          | 4.00 (2.00–12.0) |             |

`
	if err := r.Compare(&b, all, []int{1, 64, 256}); err != nil || b.String() != want {
		t.Errorf("%v, got\n%s\nwant\n%s", err, b.String(), want)
	}
}

func TestTable(t *testing.T) {
	r := NewResults(1)
	r.Add(0, place("ours"), at(2_000_000))
	r.Add(0, place("theirs"), at(12_345))
	var b bytes.Buffer
	if err := r.Cells(&b, []load.Cell{cell}, []Group{{"near", []string{"ours", "theirs", "absent"}}}); err != nil {
		t.Fatal(err)
	}
	want := `| 64 callers, one |  checks/s |           (min–max) | p50 µs | p99 µs | client CPU µs | server CPU µs |   ringlimit × |
| --------------- | --------: | ------------------: | -----: | -----: | ------------: | ------------: | ------------: |
| *near*          |           |                     |        |        |               |               |               |
| ours            | 2,000,000 | 2,000,000–2,000,000 |   1.50 |   0.00 |          0.50 |          1.00 |               |
| theirs          |    12,300 |       12,300–12,300 |   1.50 |   0.00 |          81.0 |           162 | 162 (162–162) |

`
	if b.String() != want {
		t.Errorf("got\n%s\nwant\n%s", b.String(), want)
	}
}

func TestNumbers(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 999: "999", 10_000: "10,000", 345_678: "346,000", 1_234_567: "1,230,000"} {
		if got := Count(v); got != want {
			t.Errorf("%v: %q, want %q", v, got, want)
		}
	}
	for v, want := range map[float64]string{0: "0.00", 0.0123: "0.012", 0.5: "0.50", 12.34: "12.3", 123.4: "123"} {
		if got := Number(v); got != want {
			t.Errorf("%v: %q, want %q", v, got, want)
		}
	}
	for d, want := range map[time.Duration]string{999: "999ns", 12_345: "12.345µs", 1_234_567: "1.23ms", 2_345_678_901: "2.35s"} {
		if got := Duration(d); len(got) > len(want)+2 {
			t.Errorf("%d: %q, want about %q", d, got, want)
		}
	}
}
