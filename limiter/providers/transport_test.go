//go:build providers

package providers

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

const (
	estimate   = 1000
	retryAfter = 20 * time.Second
)

// newProvider returns a provider that answers with status 429, then with status 500, and then as usual.
func newProvider(t *testing.T, w way) *httptest.Server {
	var requests atomic.Int64
	provider := httptest.NewTLSServer(http.HandlerFunc(func(rw http.ResponseWriter, _ *http.Request) {
		rw.Header().Set("Retry-After-Ms", "1") // the libraries prefer this header, so only the transport waits
		switch requests.Add(1) {
		case 1:
			rw.Header().Set("Retry-After", "20")
			http.Error(rw, `{"error":{"message":"slow down"}}`, http.StatusTooManyRequests)
		case 2:
			http.Error(rw, `{"error":{"message":"try again"}}`, http.StatusInternalServerError)
		default:
			rw.Header().Set("Content-Type", w.contentType)
			io.WriteString(rw, w.answer)
		}
	}))
	t.Cleanup(provider.Close)
	return provider
}

func TestEachAttemptIsCountedAndTheRealCostIsReported(t *testing.T) {
	for _, w := range ways {
		t.Run(w.name+"/WithSpent", func(t *testing.T) { testCalls(t, w, false) })
		t.Run(w.name+"/Spent", func(t *testing.T) { testCalls(t, w, true) })
	}
}

func testCalls(t *testing.T, w way, usesResponse bool) {
	const calls = 3
	clock := ringlimittest.New(nil)
	began := clock.Now()
	rl := limiter.New(clock)
	oneKey := limiter.By(func(*http.Request) string { return "model" })
	slots := rl.Policy("slots", 1, limiter.AtOnce, oneKey)
	tokens := rl.Policy("tokens", 20_000, time.Hour, limiter.Estimate(estimate), oneKey)
	requests := rl.Policy("requests", 100, time.Hour, oneKey)
	provider := newProvider(t, w)
	client := &http.Client{Transport: rl.Group(slots, tokens, requests).Transport(provider.Client().Transport)}

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range calls {
		ctx, spent := limiter.WithSpent(ctx)
		var response *http.Response
		cost, err := w.call(ctx, client, provider.URL, &response)
		if err != nil {
			t.Fatal(err)
		}
		if usesResponse {
			limiter.Spent(response, cost)
		} else {
			spent(cost)
		}
	}

	if paused := clock.Now().Sub(began); paused < retryAfter {
		t.Errorf("the calls have paused for %v, want %v", paused, retryAfter)
	}
	for policy, want := range map[*limiter.Policy]int64{slots: 0, tokens: estimate + calls*tokensPerCall, requests: 2 + calls} {
		v, err := policy.Peek(ctx, "model")
		if err != nil {
			t.Fatal(err)
		}
		if used := v.Limit - v.Remaining; used != want {
			t.Errorf("%s: %d are used, want %d", v.Rule.Name, used, want)
		}
	}
}
