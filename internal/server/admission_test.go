package server

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	common "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	streams "github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

const overloadRules = `
exempt: [{client: monitoring}]
blocked: [{client: banned}]
tiers:
  default: [{name: all, algorithm: sliding_window_log, limit: 1, window: 1h}]
  trial: [{name: trial, algorithm: sliding_window_log, limit: 1, window: 1h, shadow: true}, {name: open, unlimited: true}]
  login: [{name: login, algorithm: sliding_window_log, limit: 1, window: 1h, block_for: 2h}]
domains:
  web:
    descriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: 1}}]
`

// busyQueue is always busy. It admits every request until full is set, and none after that.
type busyQueue struct {
	full    atomic.Bool
	entered atomic.Int64
}

func (q *busyQueue) Enter(context.Context, int) (admission.Ticket, error) {
	q.entered.Add(1)
	if q.full.Load() {
		return admission.Ticket{}, admission.ErrOverloaded
	}
	return admission.Ticket{}, nil
}

func (*busyQueue) Leave(admission.Ticket) {}
func (*busyQueue) Busy() bool             { return true }
func (*busyQueue) Stats() admission.Stats { return admission.Stats{} }

func withRules(t *testing.T, text string) *fixture {
	f := alone()
	f.settings.Rules = filepath.Join(t.TempDir(), "rules.yaml")
	servertest.WriteFile(t, f.settings.Rules, text)
	return f
}

// busyServer starts a server on which the client "greedy" has used up its limit.
func busyServer(t *testing.T) (*Server, *busyQueue) {
	f, queue := withRules(t, overloadRules), new(busyQueue)
	f.queue = queue
	srv := live(t, f)
	if v, err := srv.node.Check(t.Context(), limit.Request{Key: "greedy"}); err != nil || !v.Allowed {
		t.Fatalf("the first check got %+v, %v", v, err)
	}
	return srv, queue
}

func clientOf(t *testing.T, cfg streams.Config, servers ...*Server) *streams.Client {
	for _, srv := range servers {
		cfg.Addresses = append(cfg.Addresses, srv.listeners.GRPC.Addr().String())
	}
	c, err := streams.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func dialGRPC(t *testing.T, address string) *grpc.ClientConn {
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func TestOverloadOverHTTP(t *testing.T) {
	t.Parallel()
	srv, queue := busyServer(t)
	queue.full.Store(true)
	for _, test := range []struct{ path, key, body, want string }{
		{"/v1/authorize", "new", "", `429 overloaded=1 retry=1 `},
		{"/v1/authorize/a/path", "new", "", `429 overloaded=1 retry=1 `},
		{"/v1/authorize?deny_status=403&hold=1m", "new", "", `403 overloaded=1 retry=1 `},
		{"/v1/authorize", "greedy", "", `429 overloaded= retry=3\d{3} .*"all"`},
		{"/v1/authorize", "banned", "", `429 overloaded= .*blocked`},
		{"/v1/authorize", "monitoring", "", `200 overloaded= `},
		{"/v1/check", "", `{"key":"new"}`, `503 overloaded=1 retry=1 .*"overloaded":true`},
		{"/v1/check", "", `{"key":"new","tier":"trial"}`, `200 .*"allowed":true`},
		{"/v1/check", "", `{"key":"greedy","explain":true}`, `200 .*"allowed":false.*"explain"`},
		{"/v1/check", "", `{"key":"greedy","response":true}`, `200 .*"status":429`},
		{"/v1/reserve", "", `{"key":"new"}`, `503 overloaded=1 `},
		{"/v1/reserve", "", `{"key":"greedy"}`, `200 .*"allowed":false`},
		{"/v1/reserves", "", `{"reserves":[{"key":"greedy"},{"key":"new"}]}`, `200 overloaded=1 .*"allowed":false.*"overloaded":true`},
		{"/v1/acquire", "", `{"waiters":[{"checks":[{"key":"new"}]}]}`, `200 overloaded=1 .*"overloaded":true`},
		{"/v1/checks", "", `{"checks":[{"key":"greedy"},{"key":"new"}]}`, `200 overloaded=1 .*"allowed":false.*"overloaded":true`},
		{"/v1/checks", "", `{"checks":[{"key":"greedy"}]}`, `200 overloaded= .*"allowed":false`},
	} {
		r, _ := http.NewRequest(http.MethodPost, "http://"+srv.listeners.HTTP.Addr().String()+test.path, strings.NewReader(test.body))
		r.Close = true
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("X-API-Key", test.key)
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		got := fmt.Sprintf("%d overloaded=%s retry=%s %s", resp.StatusCode, resp.Header.Get(limitheaders.OverloadedHeader), resp.Header.Get("Retry-After"), body)
		if !regexp.MustCompile("^" + test.want).MatchString(got) {
			t.Errorf("%+v: got %s", test, got)
		}
	}
}

func TestMiddlewareFailsOpenForAnOutageButNotForOverload(t *testing.T) {
	t.Parallel()
	srv, queue := busyServer(t)
	queue.full.Store(true)
	c := clientOf(t, streams.Config{Timeout: patience}, srv)
	var unchecked []bool
	handler := httpfront.Middleware(httpfront.Config{
		Checker: c, FailOpen: true, Unchecked: func(_ error, allowed bool) { unchecked = append(unchecked, allowed) },
	})(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	status := func(key string) int {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set("X-API-Key", key)
		handler.ServeHTTP(w, r)
		return w.Code
	}
	got := []int{status("greedy"), status("new")}
	c.Close()
	got = append(got, status("new"))
	if fmt.Sprint(got, unchecked) != "[429 503 200] [false true]" {
		t.Errorf("the statuses are %v, and Unchecked got %v", got, unchecked)
	}
}

func TestOverloadOverEnvoysProtocol(t *testing.T) {
	t.Parallel()
	srv, queue := busyServer(t)
	service := rls.NewRateLimitServiceClient(dialGRPC(t, srv.listeners.GRPC.Addr().String()))
	expect := func(key, value, want string) {
		t.Helper()
		before := queue.entered.Load()
		entries := []*common.RateLimitDescriptor_Entry{{Key: key, Value: value}}
		resp, err := service.ShouldRateLimit(t.Context(), &rls.RateLimitRequest{Domain: "web", Descriptors: []*common.RateLimitDescriptor{{Entries: entries}}})
		overloaded := strings.Contains(resp.String(), limitheaders.OverloadedHeader)
		got := fmt.Sprintf("%v queued=%d overloaded=%v", resp.GetOverallCode(), queue.entered.Load()-before, overloaded)
		if err != nil || got != want {
			t.Errorf("%s=%s: got %s, %v; want %s", key, value, got, err, want)
		}
	}
	expect("user", "greedy", "OK queued=1 overloaded=false")
	queue.full.Store(true)
	expect("user", "greedy", "OVER_LIMIT queued=0 overloaded=false")
	expect("user", "new", "OVER_LIMIT queued=1 overloaded=true")
	expect("unlimited", "new", "OK queued=1 overloaded=false")
	queue.full.Store(false)
	expect("user", "new", "OK queued=1 overloaded=false")
}

func TestOnlyKnownDenialsSkipTheQueue(t *testing.T) {
	t.Parallel()
	srv, queue := busyServer(t)
	for i, step := range []struct {
		tier            string
		queued, allowed bool
		reason          limit.Reason
	}{
		{"default", true, true, limit.NoReason},
		{"default", false, false, limit.NoReason},
		{"trial", true, true, limit.NoReason},
		{"trial", true, true, limit.NoReason},
		{"login", true, true, limit.NoReason},
		{"login", true, false, limit.Blocked}, // this denial starts the block
		{"login", false, false, limit.Blocked},
	} {
		before := queue.entered.Load()
		v, err := srv.node.Check(t.Context(), limit.Request{Key: "ann", Tier: step.tier})
		queued := queue.entered.Load() > before
		if err != nil || queued != step.queued || v.Allowed != step.allowed || v.Reason != step.reason {
			t.Errorf("step %d: queued %v, verdict %+v, error %v", i, queued, v, err)
		}
	}
}

func TestOnlyAQueuedCheckGetsMoreTime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := &NodeProxy{queue: new(busyQueue)}
		queued := admission.Ticket{Queued: time.Now().Add(-time.Second)}
		for ticket, want := range map[admission.Ticket]time.Duration{{}: 0, queued: admission.MaxExtendedWait} {
			if got := admission.ExtendedWait(p.checkContext(t.Context(), ticket)); got != want {
				t.Errorf("with the ticket %+v, owners get %v, want %v", ticket, got, want)
			}
		}
	})
}
