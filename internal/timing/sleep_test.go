package timing

import (
	"testing"
	"time"
)

func TestALongWaitCountsTheSleepOfTheMachine(t *testing.T) {
	for slept, want := range map[time.Duration]time.Duration{
		0:                time.Hour,
		59 * time.Minute: time.Minute,
		30 * time.Hour:   longestTimer,
	} {
		var awake time.Duration
		elapsed := func() time.Duration { return awake + slept }
		err := inSteps(time.Hour, elapsed, func(d time.Duration) error {
			awake += d
			return nil
		})
		if err != nil || awake != want {
			t.Errorf("with a sleep of %v, an hour's wait took %v awake (%v), want %v", slept, awake, err, want)
		}
	}
}
