package counter

import (
	"bytes"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestWhichLimitsInCodeShareACounter(t *testing.T) {
	for limitName, want := range map[string]bool{
		"api": false, "throttled": false, "throttle": true, "shop:throttle-sessions": true, "shop:nestjs-throttler": true,
	} {
		var legacy Name
		for _, part := range []string{CallerTier, limitName, "sliding_window_log", "client", "", "ip:192.0.2.1"} {
			legacy = append(append(legacy, byte(len(part))), part...)
		}
		hourly := legacy.WithPeriod(&limit.Spec{Algorithm: limit.SlidingWindowLog, Window: time.Hour})
		daily := legacy.WithPeriod(&limit.Spec{Algorithm: limit.SlidingWindowLog, Window: 24 * time.Hour})
		if bytes.Equal(hourly, daily) != want {
			t.Errorf("the two periods of %s have the counters %q and %q", limitName, hourly, daily)
		}
		if !legacy.IsOutdated() || hourly.IsOutdated() || !bytes.Equal(hourly.WithoutPeriod(), legacy) {
			t.Errorf("%q does not convert to %q and back", legacy, hourly)
		}
	}
}
