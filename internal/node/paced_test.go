package node

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// A pacedWay waits for a turn, and reports whether it got one.
type pacedWay func(ctx context.Context, key string) bool

// Each second, 75 callers with a deadline of one second arrive at a limit of 50. Every turn must go to a caller
// that still has time to use it, whether the node owns the counter or forwards the check.
func TestLawCallersWithDeadlinesUseAllTurns(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes := cluster(t, newMemory(), 2, rulestest.MustNew(rules.Tier("default", rules.Paced("calls", 50, time.Second, 1000))))
		defer stop(t, nodes...)
		var ways []map[string]pacedWay
		for _, n := range nodes {
			c, disconnect := connectImpatiently(t, n)
			defer disconnect()
			ways = append(ways, pacedWays(t, n, c))
		}
		var running sync.WaitGroup
		for name := range ways[0] {
			running.Go(func() {
				used := turnsUsed(t, func(ctx context.Context, caller int) bool { return ways[caller%2][name](ctx, name) })
				if used < 98 || used > 102 {
					t.Errorf("%s used %d of 100 turns", name, used)
				}
			})
		}
		running.Wait()
	})
}

func pacedWays(t *testing.T, n *Node, c *client.Client) map[string]pacedWay {
	hasTurn := func(err error) bool {
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		return err == nil
	}
	return map[string]pacedWay{
		"Node.Wait": func(ctx context.Context, key string) bool {
			return hasTurn(n.Wait(ctx, limit.Request{Key: key}))
		},
		"Client.Wait": func(ctx context.Context, key string) bool {
			v, err := c.Wait(ctx, limit.Request{Key: key})
			return hasTurn(err) && v.Allowed
		},
		"middleware":               throughMiddleware(t, n),
		"middleware with a client": throughMiddleware(t, c),
	}
}

func throughMiddleware(t *testing.T, checker front.Checker) pacedWay {
	handler := httpfront.Middleware(httpfront.Config{Checker: checker})(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	return func(ctx context.Context, key string) bool {
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
		r.Header.Set("X-API-Key", key)
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		if w.Code != http.StatusOK && (w.Code != http.StatusTooManyRequests || w.Header().Get("Retry-After") != "1") {
			t.Errorf("%s: %d %v", key, w.Code, w.Header())
		}
		return w.Code == http.StatusOK
	}
}

// turnsUsed lets callers arrive for five seconds. It returns how many callers of the last two seconds got
// a turn, and then finished 50 ms of work before their deadline.
func turnsUsed(t *testing.T, awaitTurn func(ctx context.Context, caller int) bool) int64 {
	var used atomic.Int64
	var callers sync.WaitGroup
	for i := range 5 * 75 {
		callers.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if !awaitTurn(ctx, i) {
				return
			}
			time.Sleep(50 * time.Millisecond)
			if ctx.Err() == nil && i >= 3*75 {
				used.Add(1)
			}
		})
		time.Sleep(time.Second / 75)
	}
	callers.Wait()
	return used.Load()
}

// connectImpatiently returns a client of n whose Timeout is much shorter than the waits for a turn.
func connectImpatiently(t *testing.T, n *Node) (_ *client.Client, disconnect func()) {
	t.Helper()
	listener := bufconn.Listen(1 << 16)
	server := grpcfront.New(grpcfront.Config{Checker: n})
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(listener); err != nil {
			t.Error(err)
		}
	})
	c, err := client.New(client.Config{
		Addresses: []string{"passthrough:///node"},
		Timeout:   100 * time.Millisecond,
		Dial:      func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) },
	})
	if err != nil {
		t.Fatal(err)
	}
	return c, func() {
		c.Close()
		server.Stop(context.Background())
		serving.Wait()
	}
}

// The client's Timeout limits the check, and not the wait for the turn.
func TestClientWaitsLongerThanItsTimeout(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		n := cluster(t, newMemory(), 1, rulestest.MustNew(rules.Tier("default", rules.Paced("calls", 1, time.Second, 5))))[0]
		defer stop(t, n)
		c, disconnect := connectImpatiently(t, n)
		defer disconnect()
		req := limit.Request{Key: "a"}
		check(t, n, req)
		soon, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		if v, err := c.Wait(soon, req); !errors.Is(err, context.DeadlineExceeded) || v.Reason != limit.TurnTooLate || soon.Err() != nil {
			t.Errorf("a turn after the deadline: %+v, %v", v, err)
		}
		began := time.Now()
		if v, err := c.Wait(t.Context(), req); err != nil || !v.Allowed || time.Since(began).Round(time.Second) != time.Second {
			t.Errorf("without a deadline: %+v, %v after %v", v, err, time.Since(began))
		}
	})
}
