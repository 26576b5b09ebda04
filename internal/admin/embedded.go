package admin

import (
	"net/http"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// Embedded is [Handler] for a node inside another program. If cfg has a token, everything but /metrics and the
// dashboard's files needs it. Otherwise only callers on this machine are served.
func Embedded(cfg Config) http.Handler {
	cfg.Private = cfg.Token != nil || cfg.NamedTokens != nil
	if cfg.Private {
		return Handler(cfg)
	}
	return onlyLocal(Handler(cfg))
}

// onlyLocal is needed because a handler, unlike the command, cannot refuse to listen off loopback.
func onlyLocal(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if from, ok := address.Parse(r.RemoteAddr); !ok || !from.IsLoopback() || address.IsSidecar(from) {
			front.NewProblem(http.StatusForbidden, "", "without a token the admin API answers only callers on its own machine, at a loopback address").Write(w)
			return
		}
		next.ServeHTTP(w, r)
	})
}
