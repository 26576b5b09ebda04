package admin

import (
	"context"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/limit"
)

const (
	checkPath = "/v1/check"
	resetPath = "/v1/reset"
	usagePath = "/v1/usage"
)

// checks passes requests on to the HTTP API, without their Origin. The guard has checked that already, and the HTTP
// API would take the dashboard for a foreign page, because it serves no pages itself.
func (s *server) checks() http.HandlerFunc {
	cfg := httpapi.Config{Checker: s.Checker, Identity: (*gate.Identity)(s.Identity), Logger: s.log, MaxRetryWait: s.MaxRetryWait}
	api := httpapi.New(cfg)
	return func(w http.ResponseWriter, r *http.Request) {
		r = r.Clone(r.Context())
		r.Header.Del("Origin")
		if r.URL.Path != resetPath {
			api.ServeHTTP(w, r)
			return
		}
		resets := cfg
		resets.Checker = authoredResets{s.Checker, s.guard.identify(r).String()}
		httpapi.New(resets).ServeHTTP(w, r)
	}
}

// authoredResets names the author of each reset.
type authoredResets struct {
	backend.Node
	by string
}

func (a authoredResets) ResetWith(ctx context.Context, req backend.ResetRequest) (limit.ResetResult, error) {
	req.Author = a.by
	return a.Node.ResetWith(ctx, req)
}
