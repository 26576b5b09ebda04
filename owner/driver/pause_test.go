package driver

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestTimeToCatchUp(t *testing.T) {
	const paused = int64(time.Hour)
	for pause, want := range map[time.Duration]time.Duration{
		time.Second:     0,
		2 * time.Second: 2 * time.Second,
		time.Minute:     3 * time.Second,
	} {
		var w pauseWatch
		w.tick(paused)
		resumed := paused + int64(pause)
		for ticks := range int64(10) {
			now := resumed + ticks*int64(time.Second/2)
			got := time.Duration(max(0, w.caughtUpAt(now)-resumed))
			if got != want {
				t.Errorf("%d ticks after a pause of %v: got %v, want %v", ticks, pause, got, want)
			}
			w.tick(now)
		}
	}
}

func TestOnlyARunningDriverReportsPauses(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		m := newMesh(t)
		defer m.stop()
		a := m.join("a")
		time.Sleep(10 * time.Second)
		now := a.cfg.Now()
		if got := a.CaughtUpAt(now); got != 0 {
			t.Errorf("without a pause: got %d, want 0", got)
		}
		resumed := now + int64(8*time.Second)
		if got := a.CaughtUpAt(resumed); got != resumed+maxCatchUp {
			t.Errorf("after a pause: got %d, want %d", got, resumed+maxCatchUp)
		}
		a.cancel()
		if got := a.CaughtUpAt(resumed); got != 0 {
			t.Errorf("after Run has returned: got %d, want 0", got)
		}
	})
}
