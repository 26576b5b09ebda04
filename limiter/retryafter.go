package limiter

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// longestPause keeps a wrong Retry-After from stopping a worker for hours. If the provider means it, it will say so again.
const longestPause = time.Minute

// obey pauses the checks for all processes if the response asks for it.
func (g *Group) obey(response *http.Response, checks []limit.Request) {
	if response.StatusCode != http.StatusTooManyRequests && response.StatusCode != http.StatusServiceUnavailable {
		return
	}
	if err := g.pause(checks, retryAfter(g.limiter.now(), response.Header)); err != nil {
		first := g.policies[0]
		g.limiter.warnings.ofFailedPause(&first.options, first.limit.Name, err)
	}
}

// retryAfter returns the time in the header Retry-After, up to longestPause. It is not positive if there is no such time.
func retryAfter(now time.Time, h http.Header) time.Duration {
	value := strings.TrimSpace(h.Get("Retry-After"))
	if seconds, err := strconv.ParseFloat(value, 64); err == nil && seconds > 0 { // some APIs send fractions
		return time.Duration(min(seconds, longestPause.Seconds()) * float64(time.Second))
	}
	until, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if sent, err := http.ParseTime(h.Get("Date")); err == nil { // the provider's clock may differ from ours
		now = sent
	}
	return min(until.Sub(now), longestPause)
}

func (l *Limiter) now() time.Time {
	if l.backend.Clock != nil {
		return l.backend.Clock.Now()
	}
	return time.Now()
}
