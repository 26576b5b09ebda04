package judge

import (
	"testing"

	"github.com/ringlimit/ringlimit/chaos/scenario"
)

func TestOverloadBounds(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*Overloaded)
		broken bool
	}{
		{"close to the peak", func(*Overloaded) {}, false},
		{"the machine slowed down", func(o *Overloaded) { o.PeakAfter, o.Phases[0].Decided = 600, 550 }, false},
		{"fallbacks answered", func(o *Overloaded) { o.Phases[0].Decided = 690 }, true},
		{"too little was offered", func(o *Overloaded) { o.Phases[0].Offered = 8000 }, true},
		{"nothing was measured", func(o *Overloaded) { o.PeakBefore = 0 }, true},
		{"no recovery", func(o *Overloaded) { o.Recovery.Decided = 90 }, true},
		{"the peak did not return", func(o *Overloaded) { o.PeakAfter = 400 }, true},
		{"memory", func(o *Overloaded) { o.Memory = 300 << 20 }, true},
		{"a death", func(o *Overloaded) { o.Deaths = 1 }, true},
		{"unready", func(o *Overloaded) { o.Unready = 1 }, true},
	} {
		o := Overloaded{
			Overload:   &scenario.Overload{Times: []int{10}},
			PeakBefore: 1000,
			PeakAfter:  1000,
			Phases:     []Rates{{Offered: 10000, Sent: 1000, Answered: 1000, Decided: 900}},
			Recovery:   Rates{Offered: 100, Sent: 100, Answered: 100, Decided: 100},
		}
		tt.change(&o)
		if got := Broken(o.lines()); got != tt.broken {
			t.Errorf("%s: broken is %v, want %v", tt.name, got, tt.broken)
		}
	}
}
