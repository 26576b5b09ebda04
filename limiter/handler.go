package limiter

import (
	"net/http"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
)

// Handler returns a handler that passes the allowed requests to next, and answers the others with status 429. A client
// is an IP address, unless an option such as [By] identifies it. The handler applies only this policy, and the lists
// blocked and exempt. The method itself is a middleware:
//
//	r.Use(api.Handler)
//
// If an inner limit with the same key denies a request, this policy refunds it; see [httpfront.Middleware].
//
// A leaky bucket can delay a request. After a delay, the server's read and write timeouts start again. If the delay would
// last beyond the deadline of the request's context, the request gets status 429 at once. So put [http.TimeoutHandler]
// outside the middleware. Its timeout responses then have no rate limit headers.
//
// Behind the middleware, [http.MaxBytesReader] closes an HTTP/1 connection only if next assigns the reader to the request's
// Body and answers with status 413.
func (p *Policy) Handler(next http.Handler) http.Handler {
	// Some routers call their middlewares again for each request.
	p.buildMiddleware.Do(func() { p.middleware = httpfront.Middleware(p.Config()) })
	return p.middleware(next)
}

// Config returns the configuration of the middleware behind [Policy.Handler]. It is for the adapters to other
// frameworks, and for settings that have no [Option].
//
//	router.Use(ginlimit.Middleware(api.Config()))
func (p *Policy) Config() httpfront.Config {
	cfg := p.limiter.middlewareConfig(&p.options, p.identity)
	cfg.Request = p.describeIncoming
	return cfg
}

// describeIncoming implements httpfront.Config.Request.
func (p *Policy) describeIncoming(r *http.Request, q *limit.Request) error {
	o := &p.options
	q.Limit = &p.limit // even for a skipped request, whose handler may call Spent
	if o.skips(r) {
		return httpfront.ErrSkip
	}
	q.Claimed = false
	o.describe(r, q)
	if o.keyWithIP != nil && q.IP.IsValid() {
		q.Key = o.keyWithIP(r, q.IP)
	}
	return nil
}
