package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limiter"
)

type check struct {
	Key   string `json:"key"`
	Route string `json:"route"`
}

type decision struct {
	Allowed   bool   `json:"allowed"`
	Remaining int64  `json:"remaining"`
	Source    string `json:"source"`
}

type service struct {
	policies map[string]*limiter.Policy // by route
}

func routes(policies map[string]*limiter.Policy, readiness http.Handler) http.Handler {
	s := service{policies}
	mux := http.NewServeMux()
	// Like most services, this one is ready as soon as it listens.
	mux.HandleFunc("GET /readyz", func(http.ResponseWriter, *http.Request) {})
	mux.Handle("GET /readiness", readiness)
	mux.Handle("POST /v1/check", jsonHandler(s.check))
	mux.Handle("POST /v1/checks", jsonHandler(s.checkAll))
	return mux
}

func (s service) check(ctx context.Context, c check) (decision, error) {
	policy, ok := s.policies[c.Route]
	if !ok {
		return decision{}, fmt.Errorf("the route %q has no limit", c.Route)
	}
	verdict, err := policy.Allow(ctx, c.Key)
	return decision{verdict.Allowed, verdict.Remaining, verdicts.Decider(verdict.Source)}, err
}

func (s service) checkAll(ctx context.Context, batch struct{ Checks []check }) (map[string][]decision, error) {
	var decisions []decision
	for _, c := range batch.Checks {
		d, err := s.check(ctx, c)
		if err != nil {
			return nil, err
		}
		decisions = append(decisions, d)
	}
	return map[string][]decision{"verdicts": decisions}, nil
}

func jsonHandler[Request, Response any](handle func(context.Context, Request) (Response, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var request Request
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		response, err := handle(r.Context(), request)
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(response) // the client records a response that does not arrive
	}
}
