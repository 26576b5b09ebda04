package limiter

import (
	"context"
	"errors"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/node"
)

// Readiness returns a handler for your platform's readiness probe. Keep its path outside your limits.
//
//	mux.Handle("GET /readyz", rl.Readiness())
//
// The handler answers with status 503 while running instances refuse to let this instance join them, for example because
// it has a new secret, and if RINGLIMIT_JOIN leads to other machines but there is no secret. The rollout then stops,
// instead of replacing the instances that have the counters. With a separate
// cluster, it answers with status 503 if a server has refused this instance's token or its limits, and none accepts them,
// or if the servers are too old. In every other case it answers with status 200, even if on_failure has to decide.
// An instance that was ready once stays ready.
//
// In an overlapping restart, the handler also answers with status 503 while the new process could not take over the counters
// of the old process, for example because the old process has the data directory of a cluster member.
//
// If the Limiter comes from [New], the handler always answers with status 200.
func (l *Limiter) Readiness() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		if err := l.refusal(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

// refusal returns why the cluster keeps this instance out, unless the instance has been ready before.
func (l *Limiter) refusal(ctx context.Context) error {
	switch {
	case l.wasReady.Load():
		return nil
	case l.servers != nil:
		if err := l.servers.refusal(ctx, l.declared.example()); err != nil {
			return err
		}
	case l.embedded != nil:
		if err := l.embedded.refusal(ctx); err != nil {
			return err
		}
	}
	l.wasReady.Store(true)
	return nil
}

// refusal returns why the cluster keeps the node out, or why a second process could not replace the first.
func (e *embeddedNode) refusal(ctx context.Context) error {
	if err := e.node.Ready(); errors.Is(err, node.ErrKeptOut) {
		return err
	}
	owner := e.owner.Load()
	switch {
	case owner == nil:
		return e.instance.CanTakeOver(ctx)
	case !e.hasMet(owner):
		return errors.New("this process is taking over the data directory")
	default:
		return owner.refusal(ctx)
	}
}
