package limiter

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/limit"
)

// A use sends one request of a client from 192.0.2.1, and reports whether the request was allowed.
type use func(ctx context.Context, p *Policy, key string) (allowed bool, err error)

func useHandler(ctx context.Context, p *Policy, key string) (bool, error) {
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
	r.Header.Set("X-Key", key)
	w := httptest.NewRecorder()
	p.Handler(ok()).ServeHTTP(w, r)
	if w.Code >= http.StatusBadRequest && w.Code != http.StatusTooManyRequests {
		return false, fmt.Errorf("status %d", w.Code)
	}
	return w.Code != http.StatusTooManyRequests, nil
}

func useUnary(ctx context.Context, p *Policy, key string) (bool, error) {
	code := callUnary(incomingCall(ctx, "192.0.2.1", "x-key", key), p.Unary(), createOrder, nil)
	if code != codes.OK && code != codes.ResourceExhausted {
		return false, fmt.Errorf("code %v", code)
	}
	return code == codes.OK, nil
}

func useAllow(ctx context.Context, p *Policy, key string) (bool, error) {
	v, err := p.Allow(ctx, key)
	return v.Allowed, err
}

func useWait(ctx context.Context, p *Policy, key string) (bool, error) {
	err := p.Wait(ctx, key)
	_, denied := errors.AsType[*limit.DeniedError](err)
	if denied || errors.Is(err, context.DeadlineExceeded) {
		return false, nil
	}
	return err == nil, err
}

// inBubble hides the test's deadline from rapid, because a test in virtual time must not ask for it.
type inBubble struct{ testing.TB }

func TestAllUsesOfAPolicyTogetherGetExactlyTheLimit(t *testing.T) {
	uses := map[string]use{"Handler": useHandler, "Unary": useUnary, "Allow": useAllow, "Wait": useWait}
	algorithms := []limit.Algorithm{
		0, limit.TokenBucket, limit.LeakyBucket, limit.FixedWindow, limit.SlidingWindowLog, limit.SlidingWindowCounter,
	}
	onEachChecker(t, nil, func(t *testing.T, rl *Limiter, _ func(time.Duration)) {
		policies := 0
		rapid.Check(inBubble{t}, func(t *rapid.T) {
			n := rapid.IntRange(1, 6).Draw(t, "limit")
			algorithm := rapid.SampledFrom(algorithms).Draw(t, "algorithm")
			key := rapid.SampledFrom([]string{"ann", "Zoë", "ip:192.0.2.9", ""}).Draw(t, "key")
			mix := rapid.SliceOfN(rapid.SampledFrom([]string{"Handler", "Unary", "Allow", "Wait"}), n+1, 2*n+2).Draw(t, "mix")
			// Simultaneous requests may get a leaky bucket's later turns in place of denials; see limit.Request.MaxDelay.
			concurrent := algorithm != limit.LeakyBucket && rapid.Bool().Draw(t, "concurrent")

			options := []Option{Algorithm(algorithm)}
			if key == "" {
				key = "ip:192.0.2.1"
			} else {
				options = append(options, ByHeader("X-Key"))
			}
			policies++
			p := rl.Policy(fmt.Sprint("api-", policies), int64(n), 24*time.Hour, options...)

			// No quota returns before this deadline, and only the first turn of a leaky bucket comes before it.
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if algorithm == limit.LeakyBucket {
				n = 1
			}

			allowed := make([]bool, len(mix))
			failures := make([]error, len(mix))
			var running sync.WaitGroup
			for i, name := range mix {
				running.Go(func() { allowed[i], failures[i] = uses[name](ctx, p, key) })
				if !concurrent {
					running.Wait()
				}
			}
			running.Wait()
			if err := errors.Join(failures...); err != nil {
				t.Fatal(err)
			}
			passed := slices.DeleteFunc(slices.Clone(allowed), func(allowed bool) bool { return !allowed })
			if len(passed) != n || !concurrent && slices.Contains(allowed[:n], false) {
				t.Fatalf("allowed: %v; want the first %d", allowed, n)
			}
		})
	})
}
