package limiter

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
)

// longestPause keeps a wrong Retry-After from stopping a worker for hours. If the provider means it, it will say so again.
const longestPause = time.Minute

// A pause is the time in which a provider wants no requests with one key of a policy.
type pause struct {
	limiter *Limiter
	key     wait.PauseKey
}

func (p *Policy) pauseOf(key string) pause {
	return pause{limiter: p.limiter, key: wait.PauseKey{Limit: p.limit.Name, Key: key}}
}

func (p pause) left() time.Duration { return p.limiter.pauses.Left(p.limiter.now(), p.key) }

// obey starts or extends the pause if the response asks for it.
func (p pause) obey(response *http.Response) {
	if response.StatusCode != http.StatusTooManyRequests && response.StatusCode != http.StatusServiceUnavailable {
		return
	}
	now := p.limiter.now()
	if d := retryAfter(now, response.Header); d > 0 {
		p.limiter.pauses.Add(now, p.key, d)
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
	return time.Unix(0, l.clock.Now())
}
