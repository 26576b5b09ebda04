// Package httpapi serves checks over HTTP: the JSON API, and the endpoint /v1/authorize for proxies that ask before they
// forward a request.
package httpapi

import (
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/respond"
)

type server struct {
	Config
	gate      *gate.Gate
	endpoints map[string]endpoint
	pool      sync.Pool // of *buffers
	// contentType is the header of every response; a slice for each would be an allocation. Its
	// capacity is its length, so that appending to the header copies it.
	contentType []string
}

type endpoint struct {
	methods []string     // nil: any
	needed  access.Right // 0: none
	serve   http.HandlerFunc
}

// New returns the handler of the HTTP API. Every error response has a problem+json body.
func New(cfg Config) http.Handler {
	s := &server{Config: cfg.withDefaults(), gate: gate.ForAuthorize(cfg.forGate()), contentType: []string{"application/json"}}
	s.pool.New = func() any { return s.newBuffers() }
	post, get := []string{http.MethodPost}, []string{http.MethodGet, http.MethodHead}
	probe := []string{http.MethodGet, http.MethodHead, http.MethodOptions} // HAProxy probes with OPTIONS by default
	s.endpoints = map[string]endpoint{
		"/v1/check":    {post, access.Check, s.jsonHandler(s.check)},
		"/v1/refund":   {post, access.Refund, s.jsonHandler(s.refund)},
		"/v1/reset":    {post, access.Refund, s.jsonHandler(s.reset)},
		"/v1/checks":   {post, access.Check, s.jsonHandler(s.checks)},
		"/v1/usage":    {post, access.Check, s.jsonHandler(s.usage)},
		"/v1/reserve":  {post, access.Check, s.jsonHandler(s.reserve)},
		"/v1/settle":   {post, access.Check, s.jsonHandler(s.settle)},
		"/v1/renew":    {post, access.Check, s.jsonHandler(s.renew)},
		"/v1/reserves": {post, access.Check, s.jsonHandler(s.reserves)},
		"/v1/settles":  {post, access.Check, s.jsonHandler(s.settles)},
		"/v1/acquire":  {post, access.Check, s.jsonHandler(s.acquire)},
		"/v1/pause":    {post, access.Check, s.jsonHandler(s.pause)},
		"/livez":       {probe, 0, s.livez},
		"/readyz":      {probe, 0, s.readyz},

		limitsPath:       {get, access.Read, s.limits},
		limitsPath + "/": {get, access.Read, s.tier},

		gate.AuthorizePath:       {nil, access.Check, s.authorize},
		gate.AuthorizePath + "/": {nil, access.Check, s.authorize},
	}
	return s
}

// jsonHandler returns the handler of a call that leaves the body of its response in buf.response.
func (s *server) jsonHandler(call func(buf *buffers, w http.ResponseWriter, r *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		buf := s.pool.Get().(*buffers)
		defer s.putBuffers(buf)
		if err := call(buf, w, r); err != nil {
			s.gate.Problem(err).Write(w)
			return
		}
		s.writeJSON(w, http.StatusOK, buf.response)
	}
}

// ServeHTTP looks up the path as it is. A ServeMux would redirect paths that it considers
// unclean, and a proxy that calls /v1/authorize does not follow redirects.
func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch e, ok := s.find(r.URL.Path); {
	case !ok:
		s.Unrouted(r)
		front.NewProblem(http.StatusNotFound, "", "there is nothing at this path").Write(w)
	case !e.allows(r.Method):
		s.Unrouted(r)
		allow := strings.Join(e.methods, ", ")
		w.Header().Set("Allow", allow)
		front.NewProblem(http.StatusMethodNotAllowed, "", "this path accepts "+allow).Write(w)
	default:
		if p := s.refusal(r, e.needed); p != nil {
			if p.Status == http.StatusUnauthorized {
				w.Header().Set("WWW-Authenticate", `Bearer realm="ringlimit"`)
			}
			p.Write(w)
			return
		}
		e.serve(w, r)
	}
}

// refusal is the response to a caller that may not do something; nil: it may. At /v1/authorize the
// header Authorization is that of the client about whom the gateway asks.
func (s *server) refusal(r *http.Request, needed access.Right) *front.Problem {
	if needed == 0 {
		return nil
	}
	if s.Access.Open() {
		return s.refuseHost(r, needed)
	}
	headers := r.Header.Values
	if strings.HasPrefix(r.URL.Path, gate.AuthorizePath) {
		headers = func(name string) []string {
			if name == "Authorization" {
				return nil
			}
			return r.Header.Values(name)
		}
	}
	if err := s.Access.Allow(access.CallerOf(headers, r.TLS), needed); err != nil {
		return respond.ProblemOf(err)
	}
	return nil
}

func (s *server) find(path string) (endpoint, bool) {
	if found, ok := s.endpoints[path]; ok {
		return found, true
	}
	for _, prefix := range []string{gate.AuthorizePath + "/", limitsPath + "/"} {
		if strings.HasPrefix(path, prefix) {
			return s.endpoints[prefix], true
		}
	}
	return endpoint{}, false
}

func (e endpoint) allows(method string) bool {
	return e.methods == nil || slices.Contains(e.methods, method)
}

// livez depends on this process only: restarting it would not repair other nodes.
func (s *server) livez(w http.ResponseWriter, _ *http.Request) {
	s.writeJSON(w, http.StatusOK, []byte(`{"status":"ok"}`))
}

// readiness is the body of GET /readyz.
type readiness struct {
	Status   string   `json:"status"`
	Reason   string   `json:"reason,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

func (s *server) readyz(w http.ResponseWriter, r *http.Request) {
	status, is := http.StatusOK, readiness{Status: "ok", Warnings: s.Warnings()}
	err := s.Ready()
	query := r.URL.Query()
	switch {
	case err != nil:
	case query.Get("serving") == "joined":
		err = s.Joined()
	case query.Has("serving"):
		err = s.Serving()
	}
	if err != nil {
		status, is.Status, is.Reason = http.StatusServiceUnavailable, "unavailable", err.Error()
	}
	body, _ := json.Marshal(is, jsontext.AllowInvalidUTF8(true))
	s.writeJSON(w, status, body)
}

func (s *server) writeJSON(w http.ResponseWriter, status int, body []byte) {
	w.Header()["Content-Type"] = s.contentType
	w.WriteHeader(status)
	w.Write(body)
}
