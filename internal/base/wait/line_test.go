package wait

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

func TestTheExpectedWaitFollowsWhatTheRuleCounts(t *testing.T) {
	for perRequest, want := range map[bool]time.Duration{false: 1500 * time.Second, true: 1500 * time.Millisecond} {
		rule := &algorithm.Rule{Spec: limit.Spec{Algorithm: limit.TokenBucket, Limit: 2, Window: time.Second}, PerRequest: perRequest}
		var lines Lines
		var last *place
		for range 4 {
			last = lines.join(t.Context(), &limit.Request{Key: "k", Cost: 1000})
			last.denied(&limit.Verdict{Rule: rule.Public()}, new(retry))
		}
		var expected limit.Verdict
		last.review(&expected)
		if got := expected.RetryAfter; got != want {
			t.Errorf("per request %t: the fourth caller expects %v, want %v", perRequest, got, want)
		}
	}
}

func TestAnOldVerdictReleasesNobodyBeyondTheQuota(t *testing.T) {
	var lines Lines
	places := make([]*place, 5)
	for i := range places {
		places[i] = lines.join(t.Context(), &limit.Request{Key: "k"})
		places[i].denied(new(limit.Verdict), new(retry))
	}
	places[0].leave(&limit.Verdict{Allowed: true, Limit: 4, Remaining: 3})
	places[2].leave(&limit.Verdict{Allowed: true, Limit: 4, Remaining: 1})
	places[1].leave(&limit.Verdict{Allowed: true, Limit: 4, Remaining: 2})
	if !places[3].released || places[4].released {
		t.Errorf("the fourth caller is released: %t, and the fifth: %t", places[3].released, places[4].released)
	}
}
