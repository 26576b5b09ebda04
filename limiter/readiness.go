package limiter

import (
	"errors"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/node"
)

// Readiness returns a handler for your platform's readiness probe. Keep its path outside your limits.
//
//	mux.Handle("GET /readyz", rl.Readiness())
//
// The handler answers with status 503 while running instances refuse to let this instance join them, for example because
// it has a new secret. The rollout then stops, instead of replacing the instances that have the counters. In every other
// case it answers with status 200, even if on_failure has to decide. An instance that was ready once stays ready.
//
// If the Limiter comes from [New], the handler always answers with status 200.
func (l *Limiter) Readiness() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if err := l.embedded.refusal(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

// refusal returns why the other instances keep this one out, unless it has been ready before. e may be nil.
func (e *embeddedNode) refusal() error {
	if e == nil || e.wasReady.Load() {
		return nil
	}
	if err := e.node.Ready(); errors.Is(err, node.ErrKeptOut) {
		return err
	}
	e.wasReady.Store(true)
	return nil
}
