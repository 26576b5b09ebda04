package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/ringlimittest"
)

func TestGateway(t *testing.T) {
	limiter, status := ringlimittest.New(limits), 0
	handler := gateway(limiter, nil, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
	expect := func(times, code int, body string) {
		t.Helper()
		for range times {
			r, w := httptest.NewRequest("GET", "/", nil), httptest.NewRecorder()
			r.Header.Set("Authorization", "Bearer demo")
			if handler.ServeHTTP(w, r); w.Code != code || w.Body.String() != body {
				t.Fatalf("%d %s, want %d %s", w.Code, w.Body, code, body)
			}
		}
	}
	status = 502
	expect(50, 502, "") // failures cost nothing
	status = 200
	expect(10, 200, "")
	expect(1, 429, `{"error":"slow down","limit":"per-user"}`)
	limiter.Advance(time.Minute)
	expect(10, 200, "")
}

func TestAddressesAreLimitedBeforeAuthentication(t *testing.T) {
	handler := gateway(ringlimittest.New(limits), nil, http.NotFoundHandler())
	expect := func(times int, body string) {
		t.Helper()
		for i := range times {
			w := httptest.NewRecorder()
			handler.ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
			if !strings.Contains(w.Body.String(), body) {
				t.Fatalf("request %d: %s, want %s", i+1, w.Body, body)
			}
		}
	}
	expect(10, "not found")
	expect(20, "per-user")
	expect(1, "per-address")
}

func TestProbesAreNotLimited(t *testing.T) {
	handler := gateway(ringlimittest.New(limits), nil, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for range 50 {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/healthz", nil))
		if w.Code != http.StatusOK {
			t.Fatalf("a probe got status %d", w.Code)
		}
	}
}
