package limiter

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// emptyResponses is a transport that is safe for concurrent use.
type emptyResponses struct{}

func (emptyResponses) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

// pacedCalls returns each way to make a call that is paced at one per second.
func pacedCalls(rl *Limiter) map[string]func(context.Context) error {
	queue := Algorithm(limit.LeakyBucket)
	jobs := rl.Policy("jobs", 60, time.Minute, queue)
	outgoing := &http.Client{Transport: rl.Policy("outgoing", 60, time.Minute, queue).Transport(emptyResponses{})}
	serve := func(h http.Handler) func(context.Context) error {
		return func(ctx context.Context) error {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
			if w.Code != http.StatusOK {
				return fmt.Errorf("status %d", w.Code)
			}
			return nil
		}
	}
	calls := map[string]func(context.Context) error{
		"Wait":       func(ctx context.Context) error { return jobs.Wait(ctx, "api") },
		"Transport":  func(ctx context.Context) error { return post(ctx, outgoing, "http://a.example", nil) },
		"middleware": serve(rl.Limit("incoming", 60, time.Minute, queue)(ok())),
		"rules":      serve(rl.RulesHandler(ok())),
	}
	if c, ok := rl.backend.Checker.(*client.Client); ok {
		calls["Client.Wait"] = func(ctx context.Context) error {
			_, err := c.Wait(ctx, limit.Request{Key: "mailer"})
			return err
		}
	}
	return calls
}

func TestCanceledCallsLeaveTheirTurnsToLaterCalls(t *testing.T) {
	set := rules.MustNew(rules.Tier("default", rules.Paced("paced", 60, time.Minute, 60), rules.PerHour("quota", 1000)))
	onNodes(t, set, func(t *testing.T, rl *Limiter, pass func(time.Duration)) {
		for name, call := range pacedCalls(rl) {
			job, cancel := context.WithCancel(t.Context())
			var all sync.WaitGroup
			for range 70 { // more than the queue holds
				all.Go(func() { call(job) })
			}
			pass(1500 * time.Millisecond)
			cancel()
			all.Wait()

			pass(3 * time.Second)
			began := time.Now()
			for i := range 50 {
				ctx, stop := context.WithTimeout(t.Context(), 5*time.Second)
				err := call(ctx)
				stop()
				if at := time.Since(began); err != nil || at != time.Duration(i)*time.Second {
					t.Fatalf("%s: call %d returns %v after %v", name, i, err, at)
				}
			}
		}
	})
}
