package gossip

import (
	"testing"
	"time"
)

func noPatience() time.Duration { return 0 }

func TestAStarvedNodeIsSlowToAccuse(t *testing.T) {
	for _, patience := range []time.Duration{0, 4 * time.Second} {
		withWorld(t, func(w *world) {
			accuser := w.start(1, func(c *Config) { c.Patience = func() time.Duration { return patience } })
			silent := w.start(2, func(c *Config) { c.Join = []string{addr(1)} })
			w.join(silent)
			time.Sleep(3 * time.Second)
			silent.host.Pause()
			defer silent.host.Resume()
			took := w.eventually(20*time.Second, "the death", func() bool { return accuser.sees("n1") })
			if took < patience+time.Second || took > patience+3500*time.Millisecond {
				t.Errorf("with a patience of %v, the death was declared after %v", patience, took)
			}
		})
	}
}
