package judge

import (
	"testing"

	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// overloadTry returns a try with these peaks, in which owners decided 90% of the lower peak.
func overloadTry(before, after float64) Overloaded {
	return Overloaded{
		Overload:   &scenario.Overload{Times: []int{10}},
		PeakBefore: before,
		PeakAfter:  after,
		Phases:     []Rates{{Offered: 10 * before, Sent: before, Answered: before, Decided: 0.9 * min(before, after)}},
		Recovery:   Rates{Offered: 100, Sent: 100, Answered: 100, Decided: 100},
	}
}

func outcome(lines []Line) string {
	switch {
	case Inconclusive(lines):
		return "inconclusive"
	case Broken(lines):
		return "broken"
	}
	return "held"
}

func TestOverloadBounds(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*Overloaded)
		want   string
	}{
		{"close to the peak", func(*Overloaded) {}, "held"},
		{"a loss of 30%", func(o *Overloaded) { o.Phases[0].Decided = 700 }, "held"},
		{"a loss of 31%", func(o *Overloaded) { o.Phases[0].Decided = 690 }, "broken"},
		{"the lower peak counts", func(o *Overloaded) { o.PeakAfter, o.Phases[0].Decided = 900, 640 }, "held"},
		{"too little was offered", func(o *Overloaded) { o.Phases[0].Offered = 8000 }, "broken"},
		{"nothing was measured", func(o *Overloaded) { o.PeakBefore = 0 }, "broken"},
		{"no recovery", func(o *Overloaded) { o.Recovery.Decided = 90 }, "broken"},
		{"the peak did not return", func(o *Overloaded) { o.PeakAfter = 400 }, "broken"},
		{"memory", func(o *Overloaded) { o.Memory = 300 << 20 }, "broken"},
		{"a death", func(o *Overloaded) { o.Deaths = 1 }, "broken"},
		{"unready", func(o *Overloaded) { o.Unready = 1 }, "broken"},
		{"a good rate between different peaks", func(o *Overloaded) { o.PeakAfter = 700 }, "inconclusive"},
		{"a bad rate between different peaks", func(o *Overloaded) { o.PeakAfter, o.Phases[0].Decided = 700, 350 }, "inconclusive"},
		{"a death between different peaks", func(o *Overloaded) { o.PeakAfter, o.Deaths = 700, 1 }, "broken"},
	} {
		o := overloadTry(1000, 1000)
		tt.change(&o)
		if got := outcome(o.lines()); got != tt.want {
			t.Errorf("%s: the step is %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestOverloadRepeats(t *testing.T) {
	steady := overloadTry(1000, 1000)
	slower := overloadTry(1000, 790)
	faster := overloadTry(1000, 1210)
	lossy := overloadTry(1000, 1000)
	lossy.Phases[0].Decided = 350
	unrecovered := overloadTry(1000, 700)
	unrecovered.Recovery.Decided = 50

	for _, tt := range []struct {
		name  string
		tries []Overloaded // all but the last must need a repeat
		want  string
	}{
		{"a fifth lower", []Overloaded{overloadTry(1000, 800)}, "held"},
		{"a fifth higher", []Overloaded{overloadTry(1000, 1200)}, "held"},
		{"a loss is not repeated", []Overloaded{lossy}, "broken"},
		{"steady in the second try", []Overloaded{slower, steady}, "held"},
		{"steady in the third try", []Overloaded{slower, faster, steady}, "held"},
		{"a loss in the second try", []Overloaded{faster, lossy}, "broken"},
		{"never steady", []Overloaded{slower, faster, slower}, "inconclusive"},
		{"the first try did lasting harm", []Overloaded{overloadTry(1000, 400), overloadTry(400, 400)}, "broken"},
		{"the first try did not recover", []Overloaded{unrecovered, steady}, "broken"},
	} {
		var last Overloaded
		for i, try := range tt.tries {
			last = try
			last.Earlier = tt.tries[:i]
			wantRepeat := i < len(tt.tries)-1
			if last.NeedsRepeat() != wantRepeat {
				t.Errorf("%s: after try %d, NeedsRepeat is %v", tt.name, i+1, !wantRepeat)
			}
		}
		if got := outcome(last.lines()); got != tt.want {
			t.Errorf("%s: the step is %s, want %s", tt.name, got, tt.want)
		}
	}
}
