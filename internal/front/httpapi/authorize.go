package httpapi

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// authorize tells a proxy whether it may pass a request on: 200, or the refusal. If the request
// is admitted with a delay, authorize waits, because the proxy cannot.
func (s *server) authorize(w http.ResponseWriter, r *http.Request) {
	path := strings.TrimPrefix(r.URL.EscapedPath(), gate.AuthorizePath)
	if path == "" {
		path = gate.AuthorizePath
	}
	if mayHaveBody(r) {
		w.Header().Set("Connection", "close")
		defer keepReading(w)
	}
	var a gate.Admission
	ttl, err := s.holdTTL(r)
	if ttl > 0 {
		a.Settles = true
	}
	if err == nil {
		err = s.gate.Admit(w, r, path, &a)
	}
	if s.MissingRoute != nil && s.gate.Identity.LacksRoute(r, a.Route) {
		s.MissingRoute(r)
	}
	if err == nil {
		if a.Hold != nil {
			w.Header().Set(holdHeader, s.keep(r.Context(), a.Hold, ttl))
		}
		w.WriteHeader(http.StatusOK)
		return
	}
	withRequestedStatus(respond.ForGateway(s.gate.Problem(err)), r, w.Header()).Write(w)
}

// withRequestedStatus applies the options unidentified_status and deny_status to a refusal with the headers h.
func withRequestedStatus(p *front.Problem, r *http.Request, h http.Header) *front.Problem {
	unidentified := p.Unidentified != "" || p.Status == http.StatusBadRequest
	if unidentified && r.URL.Path == gate.AuthorizePath && queryOption(r, "unidentified_status") == "400" {
		return respond.BadRequestIfUnidentified(p, h)
	}
	// A limit that refuses because no node could decide is a refusal as well: it has policies.
	if status := denyStatus(r); status != 0 && (p.Status < http.StatusInternalServerError || p.Policies != nil) {
		p.Status = status
	}
	return p
}

// holdHeader names the hold of a request that /v1/authorize has admitted.
const holdHeader = "Ringlimit-Hold"

// holdTTL returns for how long the proxy wants the request's hold kept, or 0 for a plain check. Like denyStatus it
// ignores the query below authorizePath.
func (s *server) holdTTL(r *http.Request) (time.Duration, error) {
	if r.URL.Path != gate.AuthorizePath || !strings.Contains(r.URL.RawQuery, "hold") {
		return 0, nil
	}
	values := r.URL.Query()["hold"]
	switch {
	case len(values) == 0:
		return 0, nil
	case len(values) > 1:
		return 0, errDuplicate("hold")
	case clientAsksForHold(r.Header, values[0]):
		return 0, &limit.InputError{Field: "hold", Problem: "is also in the client's query; only the gateway may take a hold"}
	}
	ttl, err := duration.Parse(values[0])
	if err != nil || ttl < time.Second || ttl > requests.MaxHoldTTL {
		return 0, &limit.InputError{Field: "hold", Problem: fmt.Sprintf("is %.40q; it must be a duration from 1s to 24h, such as 10m", values[0])}
	}
	return ttl, nil
}

// clientAsksForHold reports whether a header such as X-Forwarded-Uri shows this value of hold in the client's own
// query. The gateway may then have forwarded that query, and would never settle the hold. Ignoring the parameter
// instead would let a client switch off the holds of a gateway that takes them.
func clientAsksForHold(h http.Header, ttl string) bool {
	for name, lines := range h {
		if name == "Referer" {
			continue
		}
		for _, line := range lines {
			if uriHasHold(line, ttl) {
				return true
			}
		}
	}
	return false
}

func uriHasHold(uri, ttl string) bool {
	_, rawQuery, ok := strings.Cut(uri, "?")
	if !ok {
		return false
	}
	query, _ := url.ParseQuery(rawQuery) // skips malformed parameters, as URL.Query does
	value, _, _ := strings.Cut(query.Get("hold"), "#")
	return value == ttl
}

// denyStatus returns the status that the proxy wants for refusals, or 0. nginx understands only
// 401 and 403. It ignores other values, and the whole query below
// authorizePath: that may be the client's, which Caddy for example passes on.
func denyStatus(r *http.Request) int {
	if r.URL.Path != gate.AuthorizePath || !strings.Contains(r.URL.RawQuery, "deny_status") {
		return 0
	}
	switch queryOption(r, "deny_status") {
	case "403":
		return http.StatusForbidden
	case "429":
		return http.StatusTooManyRequests
	}
	return 0
}

// queryOption is like r.URL.Query().Get, but does not allocate if the option is a number and comes first.
func queryOption(r *http.Request, name string) string {
	option, _, _ := strings.Cut(r.URL.RawQuery, "&")
	first, value, _ := strings.Cut(option, "=")
	if first == name && strings.Trim(value, "0123456789") == "" {
		return value
	}
	return r.URL.Query().Get(name)
}

// mayHaveBody reports whether the request may have a body. Some proxies pass the client's
// Content-Length on, but not the body. The server would then wait for it, or take the next
// request for the body. So the connection is closed after the response.
func mayHaveBody(r *http.Request) bool { return r.ContentLength != 0 && r.ProtoMajor == 1 }

// keepReadingTime is how long a body may still arrive after the response. If the server closed
// the connection at once, a proxy that is still sending would lose the response.
const keepReadingTime = time.Second

func keepReading(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(keepReadingTime)) // otherwise the server's own deadline applies
}
