package limiter

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/ringlimit/ringlimit/limit"
)

// Transport returns a RoundTripper that keeps the requests to each host within the limit, counted across all instances.
// If base is nil, [http.DefaultTransport] is used.
//
//	client := &http.Client{Transport: payments.Transport(nil)}
//
// Requests wait as in [Policy.Wait]. A request whose turn would come after its deadline fails at once, and is not sent.
// To space the requests evenly, give the policy the [Algorithm] [limit.LeakyBucket]. With [AtOnce] or [Estimate], a
// request keeps its hold until the body of its response is closed. Report its real cost with [Spent].
//
// If a response has status 429 or 503 and a Retry-After header, the RoundTripper returns that response. It then holds back
// this process's other requests with that key until the given time, but for at most a minute. The policy's methods Wait
// and Acquire wait for the end of that pause too.
//
// The key is the host in lowercase, with its port if the URL has one. The policy's own options [By], [Skip], [Cost] and
// [Number] apply, but not those that were passed to [Open] or [New], which describe incoming requests.
//
// To apply several policies, nest their transports. The outermost transport waits first, and the cost that you pass to
// [Spent] applies to each policy with [Estimate].
func (p *Policy) Transport(base http.RoundTripper) http.RoundTripper {
	return &transport{base: base, policy: p, options: p.options.forOutgoing()}
}

// forOutgoing returns the options without the defaults that read a request.
func (o options) forOutgoing() options {
	if !o.has("By") && !o.has("ByPath") && !o.has("ByHeader") {
		o.setKey(nil)
	}
	if !o.has("Cost") {
		o.cost = nil
	}
	if !o.has("Number") {
		o.number = nil
	}
	if !o.has("BillingDay") {
		o.billingDay = nil
	}
	o.skip = o.skip[:o.count("Skip")] // the defaults are at the end
	return o
}

type transport struct {
	base    http.RoundTripper // nil means http.DefaultTransport, which tests may replace at any time
	policy  *Policy
	options options
}

func (t *transport) next() http.RoundTripper {
	if t.base == nil {
		return http.DefaultTransport
	}
	return t.base
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.options.skips(r) {
		return t.next().RoundTrip(r)
	}
	req := limit.Request{Limit: &t.policy.limit}
	t.options.describe(r, &req)
	t.policy.setKey(&req, cmp.Or(req.Key, strings.ToLower(r.URL.Host)))
	hold, err := t.policy.acquire(r.Context(), req)
	if err != nil {
		noteRefusal(r.Context())
		if r.Body != nil {
			_ = r.Body.Close() // a RoundTripper must always close the body
		}
		return nil, err
	}
	response, err := t.send(r, hold)
	if err == nil && response != nil {
		t.policy.pauseOf(req.Key).obey(response)
	}
	return response, err
}

// send sends a request. If it has a hold, send settles the hold when the response has ended.
func (t *transport) send(r *http.Request, hold *limit.Hold) (response *http.Response, err error) {
	if hold == nil {
		return t.next().RoundTrip(r)
	}
	r, cost := withCallCost(r)
	defer func() {
		if response == nil || err != nil || response.Body == nil {
			hold.Settle(cost.withoutBody())
			return
		}
		response.Request = cmp.Or(response.Request, r) // for Spent
		cost.sent.Store(response.Request)
		response.Body = newHoldingBody(response.Body, hold, cost)
	}()
	return t.next().RoundTrip(r)
}

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (t *transport) CloseIdleConnections() {
	if base, ok := t.next().(interface{ CloseIdleConnections() }); ok {
		base.CloseIdleConnections()
	}
}
