package front

import (
	"net/http"

	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/limit"
)

// Status returns the HTTP status for a denial. It is 503 if the owner was unreachable and the rule
// fails closed, which is not the client's fault, and 429 otherwise.
func Status(v *limit.Verdict) int {
	if v.Reason == limit.Unavailable {
		return http.StatusServiceUnavailable
	}
	return http.StatusTooManyRequests
}

// IsLimitHeader reports whether name is one of the rate limit headers that the middleware sets, in any letter case.
func IsLimitHeader(name string) bool { return limitheaders.Includes(name) }
