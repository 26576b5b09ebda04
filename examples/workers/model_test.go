package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/examples/llm/fakemodel"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limiter"
)

// A provider serves the fake model without a network, and records the calls.
type provider struct {
	retryAfter string // if it is set, the first call gets status 429

	mu                  sync.Mutex
	calls               []time.Time
	running, mostAtOnce int
}

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	p.mu.Lock()
	p.calls = append(p.calls, time.Now())
	isBusy := len(p.calls) == 1 && p.retryAfter != ""
	p.running++
	p.mostAtOnce = max(p.mostAtOnce, p.running)
	p.mu.Unlock()

	w := httptest.NewRecorder()
	if isBusy {
		w.Header().Set("Retry-After", p.retryAfter)
		w.WriteHeader(http.StatusTooManyRequests)
	} else {
		fakemodel.Handler().ServeHTTP(w, r)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.running--
	return w.Result(), nil
}

// newWorkers returns workers that call the provider, and share their limits.
func newWorkers(t *testing.T, p *provider, n int) (workers []*model, tokensUsed func() int64) {
	original := http.DefaultTransport
	http.DefaultTransport = p
	t.Cleanup(func() { http.DefaultTransport = original })
	node, err := node.Start(t.Context(), node.Config{Name: "alone", NoPorts: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Leave(context.Background()) })
	for range n {
		workers = append(workers, newModel(limiter.New(node), "http://model.example"))
	}
	tokens := limiter.New(node).Policy("tokens", 90_000, time.Minute, limiter.Namespace("assistant"))
	return workers, func() int64 {
		verdict, err := tokens.Peek(t.Context(), "model")
		if err != nil {
			t.Fatal(err)
		}
		return verdict.Limit - verdict.Remaining
	}
}

func TestWorkersShareTheModelsLimits(t *testing.T) {
	const calls, tokensPerCall = 24, 10 + maxTokens
	prompt := strings.Repeat("four", 10)
	bubble.Test(t, func(t *testing.T) {
		p := new(provider)
		workers, tokensUsed := newWorkers(t, p, 3)
		var all sync.WaitGroup
		for i := range calls {
			ask := workers[i%3].ask
			if i%2 == 0 {
				ask = workers[i%3].askThroughTransport
			}
			all.Go(func() {
				if text, err := ask(t.Context(), prompt); text == "" || err != nil {
					t.Errorf("got %q, %v", text, err)
				}
			})
		}
		all.Wait()
		time.Sleep(time.Second) // for the last settle
		if used := tokensUsed(); p.mostAtOnce != 4 || used != calls*tokensPerCall {
			t.Errorf("%d calls have run at once, and %d tokens are counted", p.mostAtOnce, used)
		}
		for i := 1; i < calls; i++ {
			if gap := p.calls[i].Sub(p.calls[i-1]); gap < time.Minute/500 {
				t.Errorf("call %d has come %v after the previous call", i, gap)
			}
		}
	})
}

func TestTheSecondAttemptWaitsForRetryAfter(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := &provider{retryAfter: "20"}
		workers, tokensUsed := newWorkers(t, p, 1)
		if _, err := workers[0].askThroughTransport(t.Context(), "four"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second) // for the last settle
		if pause, used := p.calls[1].Sub(p.calls[0]), tokensUsed(); pause < 20*time.Second || used != 1+maxTokens {
			t.Errorf("the pause has lasted %v, and %d tokens are counted", pause, used)
		}
	})
}
