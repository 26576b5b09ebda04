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
		{"the machine was slow during one phase", func(o *Overloaded) { o.Phases[0].Speed, o.Phases[0].Decided = 50, 450 }, false},
		{"a loss on a slow machine", func(o *Overloaded) { o.Phases[0].Speed, o.Phases[0].Decided = 50, 340 }, true},
		{"too slow to be the machine", func(o *Overloaded) { o.Phases[0].Speed, o.Phases[0].Decided = 20, 200 }, true},
		{"a faster machine hides no loss", func(o *Overloaded) { o.Phases[0].Speed = 150 }, true},
		{"the machine was slow afterward", func(o *Overloaded) { o.SpeedAfter, o.PeakAfter = 45, 450 }, false},
		{"a slow second peak hides no loss", func(o *Overloaded) { o.SpeedAfter, o.PeakAfter, o.Phases[0].Decided = 60, 600, 550 }, true},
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
			Overload:    &scenario.Overload{Times: []int{10}},
			PeakBefore:  1000,
			PeakAfter:   1000,
			SpeedBefore: 100,
			SpeedAfter:  100,
			Phases:      []Rates{{Offered: 10000, Sent: 1000, Answered: 1000, Decided: 900, Speed: 100}},
			Recovery:    Rates{Offered: 100, Sent: 100, Answered: 100, Decided: 100},
		}
		tt.change(&o)
		if got := Broken(o.lines()); got != tt.broken {
			t.Errorf("%s: broken is %v, want %v", tt.name, got, tt.broken)
		}
	}
}
