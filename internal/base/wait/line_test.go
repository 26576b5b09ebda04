package wait

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

func TestTheExpectedWaitFollowsWhatTheRuleCounts(t *testing.T) {
	for perRequest, want := range map[bool]time.Duration{false: 1500 * time.Second, true: 1500 * time.Millisecond} {
		rule := &limit.Rule{Spec: limit.Spec{Algorithm: limit.TokenBucket, Limit: 2, Window: time.Second}, PerRequest: perRequest}
		var lines Lines
		var last *place
		for range 4 {
			last = lines.placeFor(&limit.Request{Key: "k", Cost: 1000})
			last.denied(&limit.Verdict{Rule: rule})
		}
		if got := last.expectedDenial().RetryAfter; got != want {
			t.Errorf("per request %t: the fourth caller expects %v, want %v", perRequest, got, want)
		}
	}
}
