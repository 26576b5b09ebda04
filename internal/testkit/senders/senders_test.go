package senders

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestLateAnswersHoldUpOnlyTheirSender(t *testing.T) {
	answerTimes := []time.Duration{100 * time.Millisecond, 900 * time.Millisecond, time.Hour}
	for name, tt := range map[string]struct {
		pace Pace
		want []int
	}{
		"back to back": {BackToBack, []int{106, 12, 1}},
		"every second": {Every(time.Second), []int{10, 10, 1}},
	} {
		bubble.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 10550*time.Millisecond)
			defer cancel()
			answered := make([]int, len(answerTimes))
			Run(ctx, len(answerTimes), tt.pace, func(sender int, isDue func() bool) {
				for isDue() {
					time.Sleep(answerTimes[sender])
					answered[sender]++
				}
			})
			if !slices.Equal(answered, tt.want) {
				t.Errorf("%s: got %v answers, want %v", name, answered, tt.want)
			}
		})
	}
}
