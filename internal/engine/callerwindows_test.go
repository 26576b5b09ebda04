package engine

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestRoundedWindowsAreFew(t *testing.T) {
	values := 0
	for window := limit.MinWindow; window <= limit.MaxWindow; values++ {
		rounded := roundWindow(window)
		if rounded < window || rounded-window > window/4 {
			t.Fatalf("%v is rounded to %v", window, rounded)
		}
		window = rounded + time.Millisecond
	}
	if values >= 240 {
		t.Errorf("there are %d values", values)
	}
	for _, usual := range []time.Duration{time.Second, time.Minute, 15 * time.Minute, time.Hour, day, 7 * day, 30 * day} {
		if got := roundWindow(usual); got != usual {
			t.Errorf("%v is rounded to %v", usual, got)
		}
	}
}
