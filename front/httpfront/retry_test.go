package httpfront

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/limit"
)

func TestMaxRetryWait(t *testing.T) {
	tests := map[string]struct {
		limit   int64 // per minute
		maxWait time.Duration
		want    string
	}{
		"long wait":           {1, 59 * time.Second, "false"},
		"wait at the maximum": {1, time.Minute, ""},
		"limit of 0":          {0, time.Hour, "false"},
		"off":                 {0, 0, ""},
	}
	handlers := map[string]func(Config) http.Handler{
		"authorize":  NewAPI,
		"middleware": func(cfg Config) http.Handler { return Middleware(cfg)(http.NotFoundHandler()) },
		"own response": func(cfg Config) http.Handler {
			cfg.Denied = func(http.ResponseWriter, *http.Request, *limit.Verdict) {}
			return Middleware(cfg)(http.NotFoundHandler())
		},
	}
	for name, test := range tests {
		for kind, newHandler := range handlers {
			t.Run(name+"/"+kind, func(t *testing.T) {
				rule := fronttest.PerMinute(t, test.limit)
				rule.Jitter = true
				checker := fronttest.NewCounters(map[string]*algorithm.Rule{"default": rule})
				handler := newHandler(Config{Checker: checker, Now: checker.Now, MaxRetryWait: test.maxWait})
				for range test.limit {
					expectShouldRetry(t, handler, "")
				}
				if status := expectShouldRetry(t, handler, test.want); status != http.StatusTooManyRequests {
					t.Errorf("status is %d, want 429", status)
				}
			})
		}
	}
}

func TestARequestWithoutAKeyShouldNotBeRetried(t *testing.T) {
	identity, err := NewIdentity(IdentityConfig{Key: []string{"header:X-User"}, Missing: "deny"})
	if err != nil {
		t.Fatal(err)
	}
	cfg := Config{Checker: fronttest.NewCounters(nil), Identity: identity}
	expectShouldRetry(t, NewAPI(cfg), "")
	cfg.MaxRetryWait = time.Minute
	expectShouldRetry(t, NewAPI(cfg), "false")
}

func expectShouldRetry(t *testing.T, handler http.Handler, want string) (status int) {
	t.Helper()
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, gate.AuthorizePath, nil))
	if got := w.Result().Header.Get("X-Should-Retry"); got != want {
		t.Errorf("status %d: X-Should-Retry is %q, want %q", w.Code, got, want)
	}
	return w.Code
}
