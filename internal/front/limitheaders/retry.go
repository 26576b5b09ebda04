package limitheaders

import (
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// ShouldRetryHeader is the header that, with the value "false", stops the OpenAI and Anthropic SDKs
// from retrying a request. Without it, an SDK may sleep for days, until its quota returns.
const ShouldRetryHeader = "X-Should-Retry"

// ShouldRetry reports whether a client may be left to retry a denied request. It returns false if the
// wait, without jitter, is longer than maxWait, or if waiting does not help. It returns true if the
// wait is unknown, as for a concurrency limit. A maxWait of zero or less means that there is no
// maximum, and the result is then always true.
func ShouldRetry(v *limit.Verdict, maxWait time.Duration) bool {
	if maxWait <= 0 || v.Allowed || verdicts.WaitsForHolds(v.Reason) || v.Reason == limit.Unavailable {
		return true
	}
	wait, helps := WaitOf(v)
	return helps && wait <= maxWait
}

// SetShouldRetry sets [ShouldRetryHeader] to "false" if [ShouldRetry] returns false. It never sets the
// header to "true".
func SetShouldRetry(h http.Header, v *limit.Verdict, maxWait time.Duration) {
	if !ShouldRetry(v, maxWait) {
		h.Set(ShouldRetryHeader, "false")
	}
}
