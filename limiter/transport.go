package limiter

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Transport returns a RoundTripper that keeps the requests to each host within the group's limits, counted across all instances.
// If base is nil, [http.DefaultTransport] is used. Give it to a provider's library, whose retries are then counted too:
//
//	client := &http.Client{Transport: model.Transport(nil)}
//
// Each request waits as in [Group.Acquire], and holds the [Estimate] of each policy that has one. Its slots are free when the
// body of its response has ended, has failed or has been closed. Report its real cost with [Spent] or [WithSpent]. To space the
// requests evenly, give a policy the [Algorithm] [limit.LeakyBucket].
//
// A request with a deadline waits only as long as it can still be answered in time, judging by the RoundTripper's recent requests.
// Otherwise it fails, and is not sent.
//
// If a response has status 429 or 503 and a Retry-After header, the RoundTripper calls [Group.Pause] for that time, but for at most
// a minute, and returns the response. A request that gets status 429 costs none of the units that it held.
//
// The key is the host in lowercase, with its port if the URL has one. Each policy's own options [By], [Skip], [Cost] and
// [Number] apply, but not those that were passed to [Open] or [New], which describe incoming requests.
func (g *Group) Transport(base http.RoundTripper, opts ...WaitOption) http.RoundTripper {
	t := &transport{base: base, group: g, priority: priorityOf(opts)}
	if g.err == nil {
		for _, p := range g.policies {
			t.options = append(t.options, p.options.forOutgoing())
		}
	}
	return t
}

// Transport is like [Group.Transport] for this policy alone.
//
//	client := &http.Client{Transport: payments.Transport(nil)}
//
// If transports are nested, the outermost waits first, and a reported cost applies to all of them.
func (p *Policy) Transport(base http.RoundTripper) http.RoundTripper {
	return p.alone().Transport(base)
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
	base        http.RoundTripper // nil means http.DefaultTransport, which tests may replace at any time
	group       *Group
	options     []options // for each policy
	priority    int
	answerTimes answerTimes
}

func (t *transport) next() http.RoundTripper {
	if t.base == nil {
		return http.DefaultTransport
	}
	return t.base
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.group.err != nil {
		return refuse(r, t.group.err)
	}
	group, w := t.waiterFor(r)
	if len(w.Checks) == 0 {
		return t.next().RoundTrip(r)
	}
	answer, err := group.await(r.Context(), w)
	if err != nil {
		return refuse(r, err)
	}
	a := &attempt{slots: answer.Slots, units: answer.Hold, answerTimes: &t.answerTimes}
	if !w.SplitsHold && !slices.ContainsFunc(group.policies, (*Policy).hasEstimate) {
		a.slots, a.units = answer.Hold, nil
	}
	return a.send(t.next(), r, func(response *http.Response) { group.obey(response, w.Checks) })
}

// waiterFor returns the policies that do not skip a request, and what the request needs of them.
func (t *transport) waiterFor(r *http.Request) (*Group, wait.Waiter) {
	group := &Group{limiter: t.group.limiter}
	w := wait.Waiter{Priority: t.priority, MaxWait: t.answerTimes.maxWait(r.Context(), time.Now())}
	for i, p := range t.group.policies {
		if t.options[i].skips(r) {
			continue
		}
		check := limit.Request{Limit: &p.limit}
		t.options[i].describe(r, &check)
		p.setKey(&check, cmp.Or(check.Key, strings.ToLower(r.URL.Host)))
		group.policies = append(group.policies, p)
		w.Checks = append(w.Checks, check)
	}
	holdsSlots := slices.ContainsFunc(group.policies, (*Policy).isConcurrency)
	holdsUnits := slices.ContainsFunc(group.policies, (*Policy).hasEstimate)
	w.Holds = holdsSlots || holdsUnits
	w.SplitsHold = holdsSlots && holdsUnits
	return group, w
}

// refuse ends a request that is not sent.
func refuse(r *http.Request, err error) (*http.Response, error) {
	noteRefusal(r.Context())
	if r.Body != nil {
		_ = r.Body.Close() // a RoundTripper must always close the body
	}
	return nil, err
}

// CloseIdleConnections is called by [http.Client.CloseIdleConnections].
func (t *transport) CloseIdleConnections() {
	if base, ok := t.next().(interface{ CloseIdleConnections() }); ok {
		base.CloseIdleConnections()
	}
}
