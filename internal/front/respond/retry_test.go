package respond_test

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/limit"
)

func TestShouldRetry(t *testing.T) {
	tests := map[string]struct {
		verdict limit.Verdict
		want    bool
	}{
		"allowed":             {limit.Verdict{Allowed: true}, true},
		"wait at the maximum": {limit.Verdict{RetryAfter: time.Minute, ResetAfter: time.Hour}, true},
		"longer wait":         {limit.Verdict{RetryAfter: time.Minute + 1}, false},
		"cost too high":       {limit.Verdict{Reason: limit.CostExceedsLimit}, false},
		"missing dimension":   {limit.Verdict{Reason: limit.MissingDimension}, false},
		"in use":              {limit.Verdict{Reason: limit.InUse, RetryAfter: time.Hour}, true},
		"unavailable":         {limit.Verdict{Reason: limit.Unavailable}, true},
	}
	for name, test := range tests {
		if got := limitheaders.ShouldRetry(&test.verdict, time.Minute); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
		if !limitheaders.ShouldRetry(&test.verdict, 0) {
			t.Errorf("%s: got false without a maximum", name)
		}
	}
}
