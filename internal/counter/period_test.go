package countername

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
		var legacy []byte
		for _, part := range []string{CallerTier, limitName, "sliding_window_log", "client", "", "ip:192.0.2.1"} {
			legacy = append(append(legacy, byte(len(part))), part...)
		}
		hourly := WithPeriod(legacy, &limit.Spec{Algorithm: limit.SlidingWindowLog, Window: time.Hour})
		daily := WithPeriod(legacy, &limit.Spec{Algorithm: limit.SlidingWindowLog, Window: 24 * time.Hour})
		if bytes.Equal(hourly, daily) != want {
			t.Errorf("the two periods of %s have the counters %q and %q", limitName, hourly, daily)
		}
		if !IsOutdated(legacy) || IsOutdated(hourly) || !bytes.Equal(WithoutPeriod(hourly), legacy) {
			t.Errorf("%q does not convert to %q and back", legacy, hourly)
		}
	}
}
