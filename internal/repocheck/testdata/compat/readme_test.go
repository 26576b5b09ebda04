package compat

import (
	"context"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
)

func userID(r *http.Request) string { return r.Header.Get("X-User") }

func runReadme(ctx context.Context, mux *http.ServeMux, queueSMS http.Handler, deliverNextSMS func()) {
	// The compat step inserts the README's code here.
}

func TestReadmeLimits(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	mux := http.NewServeMux()
	outbox := make(chan string, 3)
	delivered := make(chan string, 3)
	queueSMS := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { outbox <- userID(r) })
	deliverNextSMS := func() {
		select {
		case user := <-outbox:
			delivered <- user
		case <-ctx.Done():
		}
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		runReadme(ctx, mux, queueSMS, deliverNextSMS)
	}()
	defer func() {
		cancel()
		<-stopped
	}()

	status := func(method, path string) int {
		r := httptest.NewRequestWithContext(ctx, method, path, nil)
		r.Header.Set("X-User", "alice")
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, r)
		return w.Code
	}
	for status("GET", "/readyz") != http.StatusOK {
		if ctx.Err() != nil {
			t.Fatal("the program does not become ready")
		}
		time.Sleep(10 * time.Millisecond)
	}
	for i, want := range []int{http.StatusOK, http.StatusOK, http.StatusTooManyRequests} {
		if got := status("POST", "/sms"); got != want {
			t.Fatalf("message %d: got status %d, want %d", i+1, got, want)
		}
	}
	select {
	case user := <-delivered:
		if user != "alice" {
			t.Errorf("the worker delivered a message of %q", user)
		}
	case <-ctx.Done():
		t.Error("the worker delivers no message")
	}
}
