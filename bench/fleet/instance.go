package main

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limiter"
)

// serveInstance runs a small service that calls limiter.Open, until it is killed. Only its variables say whether it embeds a node.
func serveInstance(number int) error {
	rl, err := limiter.Open(context.Background())
	if err != nil {
		return err
	}
	policy := rl.Policy("r", 100, time.Minute)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/check", func(w http.ResponseWriter, r *http.Request) {
		var body struct{ Key string }
		err := json.NewDecoder(r.Body).Decode(&body)
		if err == nil {
			_, err = policy.Allow(r.Context(), body.Key)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	mux.HandleFunc("GET /connected", func(w http.ResponseWriter, r *http.Request) {
		v, err := policy.Peek(r.Context(), "probe")
		if err != nil || !verdicts.ByOwner(v.Source) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	failed := make(chan error, 2)
	go func() { failed <- http.ListenAndServe(httpAddress(number), mux) }()
	go func() { failed <- http.ListenAndServe(adminAddress(number), rl.Admin()) }()
	return <-failed
}
