package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/rules"
)

// callerCluster starts three nodes whose rules deny everything. The registry has the metrics of the first node.
func callerCluster(t *testing.T) ([]*Node, *meter.Registry) {
	m, registry := newMemory(), meter.NewRegistry()
	set := rulestest.MustNew(rules.Tier("default", rules.PerMinute("none", 0)))
	var nodes []*Node
	for i := range 3 {
		cfg := m.config(t, i, set)
		if i == 0 {
			cfg.Registry = registry
		}
		nodes = append(nodes, start(t, cfg))
	}
	t.Cleanup(func() { stop(t, nodes...) })
	time.Sleep(3 * time.Second)
	return nodes, registry
}

// Libraries such as express-rate-limit keep the limit to themselves, and need a store that only counts.
func TestCallerLimitAsAStore(t *testing.T) {
	t.Parallel()
	for _, size := range []int64{5, 1e9, limit.MaxLimit} {
		bubble.Test(t, func(t *testing.T) {
			nodes, _ := callerCluster(t)
			req := limit.Request{Key: "alice", Limit: &limit.CallerLimit{
				Name: "store", Algorithm: limit.FixedWindow, Starts: limit.StartsFirstRequest, Limit: size, Window: 10 * time.Second,
				Durability: limit.DurabilitySync,
			}}
			expect := func(step string, v limit.Verdict, count int64, left time.Duration) {
				t.Helper()
				if !v.Allowed || v.Limit-v.Remaining != count || (v.ResetAfter-left).Abs() > 100*time.Millisecond {
					t.Errorf("limit %d, %s: %+v, want a count of %d for %v", size, step, v, count, left)
				}
			}
			peek := req
			peek.Peek = true
			expect("get", check(t, nodes[0], peek), 0, 0)
			for i, n := range nodes {
				expect("add", check(t, n, req), int64(i+1), time.Duration(10-i)*time.Second)
				time.Sleep(time.Second)
			}
			v, err := nodes[1].Refund(t.Context(), req)
			if err != nil {
				t.Fatal(err)
			}
			expect("decrement", v, 2, 7*time.Second)
			expect("get", check(t, nodes[2], peek), 2, 7*time.Second)
			time.Sleep(8 * time.Second)
			expect("add in the next window", check(t, nodes[0], req), 1, 10*time.Second)
			if _, err := nodes[2].Reset(t.Context(), req, ""); err != nil {
				t.Fatal(err)
			}
			expect("get after delete", check(t, nodes[0], peek), 0, 0)
			time.Sleep(time.Second)
			expect("add after delete", check(t, nodes[1], req), 1, 10*time.Second)
		})
	}
}

// An owner learns a rule with its first counter, so each of these peeks brings a rule that the owner does not know.
func TestManyPeeksAtAnUnusedCallerLimit(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes, _ := callerCluster(t)
		own := &limit.CallerLimit{Name: "a", Algorithm: limit.TokenBucket, Limit: 5, Window: time.Minute}
		for i := range 1200 {
			v := check(t, nodes[0], limit.Request{Key: fmt.Sprint(i), Peek: true, Limit: own})
			if v.Source == limit.SourceFallback {
				t.Fatalf("peek %d: %+v", i, v)
			}
		}
	})
}

func TestCallerLimitsInMetricsAndStatus(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes, registry := callerCluster(t)
		for i := range 20 {
			own := &limit.CallerLimit{Name: fmt.Sprint("mine", i), Algorithm: limit.TokenBucket, Limit: 5, Window: time.Hour}
			hold, _, err := nodes[0].Reserve(t.Context(), limit.Request{Key: "alice", Cost: 2, Limit: own})
			if err != nil {
				t.Fatal(err)
			}
			hold.Settle(1)
			check(t, nodes[0], limit.Request{Key: "alice", Cost: 5, Limit: own})
		}
		families, err := registry.Gather()
		if text := fmt.Sprint(families); err != nil || strings.Contains(text, "(caller)/mine") || !strings.Contains(text, "mine") || !strings.Contains(text, "(caller)/*") {
			t.Errorf("%v: %s", err, text)
		}
		refused := nodes[1].Status(t.Context()).Refused
		if len(refused) != 20 || refused[0].Client != "alice" || !strings.HasPrefix(refused[0].Rule, "(caller)/mine") {
			t.Errorf("the refused clients are %+v", refused)
		}
	})
}

func TestGatewaysTakeNoLimitFromARequest(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		nodes, _ := callerCluster(t)
		const own = `{"name":"a","algorithm":"token_bucket","limit":5,"window_s":1}`
		cfg := httpfront.Config{Checker: nodes[0]}
		for _, handler := range []http.Handler{httpapi.New(httpapi.Config{Checker: nodes[0]}), httpfront.Middleware(cfg)(http.NotFoundHandler())} {
			request := httptest.NewRequest(http.MethodPost, "http://localhost/v1/authorize?limit="+own, strings.NewReader(`{"key":"a","limit":`+own+`}`))
			request.Header.Set("Content-Type", "application/json")
			response := httptest.NewRecorder()
			handler.ServeHTTP(response, request)
			if response.Code != http.StatusTooManyRequests {
				t.Errorf("got %d %s", response.Code, response.Body)
			}
		}
	})
}
