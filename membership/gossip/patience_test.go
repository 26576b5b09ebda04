package gossip

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"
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

func TestPatienceGrowsWithTheCluster(t *testing.T) {
	for members, want := range map[int]time.Duration{3: time.Second, 15: time.Second, 60: 4 * time.Second} {
		scaled := scalePatience(func() time.Duration { return time.Second }, func() int { return members })
		if scaled() != want {
			t.Errorf("%d members: got %v, want %v", members, scaled(), want)
		}
	}
}

func TestStarvationExtendsAReadThatHasBegun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		c := &patientConn{Conn: near, patience: noPatience}
		began := time.Now()
		if err := c.SetDeadline(began.Add(time.Second)); err != nil {
			t.Fatal(err)
		}
		c.patience = func() time.Duration { return 2 * time.Second }
		if _, err := c.Read(make([]byte, 1)); err == nil || time.Since(began) != 3*time.Second {
			t.Errorf("got %v after %v, want a timeout after 3s", err, time.Since(began))
		}
	})
}

func TestPatienceOutlastsStarvationOnlyInALargeCluster(t *testing.T) {
	for members, want := range map[int]time.Duration{15: 0, 30: 2 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			patience := time.Second
			scaled := scalePatience(func() time.Duration { return patience }, func() int { return members })
			scaled()
			patience = 0
			soon := scaled()
			time.Sleep(patienceLasts)
			if soon != want || scaled() != 0 {
				t.Errorf("%d members: got %v and then %v, want %v and then 0", members, soon, scaled(), want)
			}
		})
	}
}

// When the peak expires, the lower samples after it must still count.
func TestRecentPeakIsTheHighestRecentSample(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var recent recentPeak
		var all []patienceSample
		var now time.Time
		for range 20 {
			now = now.Add(time.Duration(rapid.IntRange(0, 35).Draw(t, "pause")) * time.Second)
			extra := time.Duration(rapid.IntRange(0, 4).Draw(t, "patience")) * time.Second
			all = append(all, patienceSample{extra, now})
			var want time.Duration
			for _, sample := range all {
				if now.Sub(sample.at) < patienceLasts {
					want = max(want, sample.extra)
				}
			}
			if got := recent.add(extra, now); got != want {
				t.Fatalf("got %v, want %v", got, want)
			}
		}
	})
}
