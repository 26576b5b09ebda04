package live

import (
	"testing"
	"time"
)

func TestASteadyClockFollowsOnlyAJumpThatLasts(t *testing.T) {
	const jump = 1000 * time.Hour
	start := startOfYear(2090)
	for jumpedAt := time.Hour; jumpedAt < 3*jumpProbation; jumpedAt += time.Hour {
		clock := newSteadyClock(start)
		for elapsed := time.Hour; elapsed < 6*jumpProbation; elapsed += time.Hour {
			steady := start.Add(elapsed)
			now := steady
			if elapsed >= jumpedAt {
				now = now.Add(jump)
			}
			got := clock.read(now, elapsed)
			isEarly := elapsed < jumpedAt+jumpProbation && !got.Equal(steady)
			isLate := elapsed >= jumpedAt+2*jumpProbation && !got.Equal(now)
			if isEarly || isLate {
				t.Fatalf("with a jump after %v, the time after %v is %v", jumpedAt, elapsed, got)
			}
		}
	}
}
