package httpfront_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

// remoteCheck is a check as middleware in another language sends it.
type remoteCheck struct {
	Key      string       `json:"key,omitempty"`
	Route    string       `json:"route,omitempty"`
	Tier     string       `json:"tier,omitempty"`
	IP       string       `json:"ip,omitempty"`
	Cost     int64        `json:"cost,omitempty"`
	Estimate int64        `json:"estimate,omitempty"`
	Limit    *remoteLimit `json:"limit,omitempty"`
	Peek     bool         `json:"peek,omitempty"`
	Explain  bool         `json:"explain,omitempty"`
	Response bool         `json:"response"`
	TTL      int          `json:"ttl_s,omitempty"`
}

type remoteLimit struct {
	Name      string          `json:"name"`
	Algorithm limit.Algorithm `json:"algorithm"`
	Limit     int64           `json:"limit"`
	Seconds   int64           `json:"window_s,omitempty"`
}

// complete is a Config.Request that makes the same request in Go.
func (c *remoteCheck) complete(_ *http.Request, q *limit.Request) error {
	q.Key, q.Tier, q.Cost, q.Estimate, q.Peek = c.Key, c.Tier, c.Cost, c.Estimate, c.Peek
	q.Claimed = false
	if l := c.Limit; l != nil {
		q.Limit = &limit.CallerLimit{Name: l.Name, Algorithm: l.Algorithm, Limit: l.Limit, Window: time.Duration(l.Seconds) * time.Second}
	}
	return nil
}

type remoteDecision struct {
	Allowed  bool
	Reason   string
	Delay    int64 `json:"delay_ms"`
	Limits   []struct{ Shadow bool }
	Explain  []any
	Hold     string
	Response struct {
		Headers map[string]string
		Status  int
		Body    string
	}
	Error *struct{ Field string }
}

// ask sends a check to /v1/check, or as a batch to /v1/checks.
func ask(t *testing.T, h http.Handler, c *remoteCheck, batch bool) (d remoteDecision) {
	t.Helper()
	body, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest("POST", "/v1/check", strings.NewReader(string(body)))
	if batch {
		r = httptest.NewRequest("POST", "/v1/checks", strings.NewReader(`{"checks":[`+string(body)+`]}`))
	}
	r.Header.Set("Content-Type", "application/json")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	switch {
	case batch:
		err = json.Unmarshal(w.Body.Bytes(), &struct{ Verdicts [1]any }{[1]any{&d}})
	case w.Code == http.StatusOK:
		err = json.Unmarshal(w.Body.Bytes(), &d)
	default:
		err = json.Unmarshal(w.Body.Bytes(), &d.Error)
	}
	if err != nil {
		t.Fatalf("%s: %v in %s", body, err, w.Body)
	}
	return d
}

// documentedHeaders are the headers of docs/reference/gateways.md, and those of a problem.
var documentedHeaders = []string{
	"RateLimit", "RateLimit-Policy", "RateLimit-Limit", "RateLimit-Remaining", "RateLimit-Reset",
	"X-RateLimit-Limit", "X-RateLimit-Remaining", "X-RateLimit-Reset",
	"Retry-After", "X-Should-Retry", "Content-Type", "Cache-Control",
}

// wantResponse fails unless the decision has the response that the middleware wrote to w. The
// middleware's handler must write nothing.
func wantResponse(t *testing.T, d *remoteDecision, w *httptest.ResponseRecorder) {
	t.Helper()
	if d.Response.Headers == nil {
		t.Fatalf("%+v has no headers, but the middleware sent %d %s", d, w.Code, w.Body)
	}
	got := http.Header{}
	for name, value := range d.Response.Headers {
		if !slices.Contains(documentedHeaders, name) {
			t.Fatalf("the header %s is not documented in that spelling", name)
		}
		got.Add(name, value)
	}
	if !maps.EqualFunc(got, w.Header(), slices.Equal) {
		t.Fatalf("the headers are\n%v, but the middleware sent\n%v", got, w.Header())
	}
	wantStatus := w.Code
	if wantStatus == http.StatusOK {
		wantStatus = 0
	}
	if d.Allowed != (wantStatus == 0) || d.Response.Status != wantStatus || d.Response.Body != w.Body.String() {
		t.Fatalf("got %+v, but the middleware sent %d %s", d, w.Code, w.Body)
	}
}

const lawRules = `
exempt:
  - route: GET /healthz
blocked:
  - ip: 203.0.113.0/24
  - {route: GET /closed, until: 2000-01-01T00:05:00Z}
tiers:
  default: [{name: bucket, algorithm: token_bucket, limit: 3, window: 10s, burst: 4}]
  fixed: [{name: fixed, algorithm: fixed_window, limit: 3, window: 1m, block_for: 2m, retry_jitter: none}]
  log: [{name: log, algorithm: sliding_window_log, limit: 3, window: 20s}]
  counter: [{name: counter, algorithm: sliding_window_counter, limit: 3, window: 20s}]
  queue: [{name: queue, algorithm: leaky_bucket, limit: 1, window: 7s, burst: 5}]
  slots: [{name: slots, algorithm: concurrency, limit: 1}]
  team: [{name: team, by: [attribute team], on_missing: deny, algorithm: token_bucket, limit: 3, window: 1m}]
  trial: [{name: open, unlimited: true}, {name: trial, always: true, shadow: true, algorithm: fixed_window, limit: 1, window: 1m}]
  free: [{name: free, unlimited: true}]
  several:
    - {name: daily, always: true, algorithm: fixed_window, limit: 40, window: day}
    - {name: paced, always: true, algorithm: leaky_bucket, limit: 1, window: 3s, burst: 9}
    - {name: tokens, always: true, algorithm: token_bucket, limit: 30, window: 1m, estimate: 10}
    - {name: parallel, always: true, algorithm: concurrency, limit: 2}
    - {name: watched, always: true, shadow: true, by: [ip], algorithm: fixed_window, limit: 2, window: 1m}
`

// keepingLimiter keeps holds, as far as /v1/check needs that.
type keepingLimiter struct {
	*ringlimittest.Limiter
	kept map[string]*limit.Hold
}

// CheckExplained lists no rules, because the middleware has no explanation to compare.
func (k *keepingLimiter) CheckExplained(ctx context.Context, req limit.Request) (limit.Verdict, []byte, error) {
	v, err := k.Check(ctx, req)
	return v, []byte("[]"), err
}

func (k *keepingLimiter) Keep(h *limit.Hold, _ time.Duration) string {
	id := fmt.Sprint(len(k.kept))
	k.kept[id] = h
	return id
}

func (k *keepingLimiter) Settle(_ context.Context, id string, cost int64) error {
	k.kept[id].Settle(cost)
	return nil
}

func (k *keepingLimiter) Renew(context.Context, []string, time.Duration) ([]string, error) {
	return nil, nil
}

// responseLaw sends the same requests to the middleware, /v1/check and /v1/checks, which each have their own counters.
type responseLaw struct {
	t        *testing.T
	random   *rand.Rand
	jitter   float64
	cfg      httpfront.Config
	local    *ringlimittest.Limiter
	limiters [2]*keepingLimiter // behind /v1/check and /v1/checks
	servers  [2]http.Handler
	seen     map[string]bool // the kinds of decisions so far
}

func newResponseLaw(t *testing.T, seed uint64, seen map[string]bool) *responseLaw {
	set, err := rules.Parse("rules.yaml", []byte(lawRules))
	if err != nil {
		t.Fatal(err)
	}
	identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Key: []string{"header:X-API-Key"}})
	if err != nil {
		t.Fatal(err)
	}
	l := &responseLaw{t: t, random: rand.New(rand.NewPCG(seed, 0)), local: ringlimittest.New(set), seen: seen}
	l.cfg = httpfront.Config{Checker: l.local, Identity: identity, Rand: func() float64 { return l.jitter }}
	l.cfg.MaxRetryWait = time.Duration(seed%2) * 15 * time.Second
	for i := range l.servers {
		l.limiters[i] = &keepingLimiter{ringlimittest.New(set), map[string]*limit.Hold{}}
		cfg := l.cfg
		cfg.Checker = l.limiters[i]
		l.servers[i] = httpfront.NewAPI(cfg)
	}
	return l
}

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func (l *responseLaw) randomCheck() *remoteCheck {
	c := &remoteCheck{
		Key:     oneOf(l.random, "ann", "ann", "ann", "ann", "bob", ""),
		Route:   oneOf(l.random, "GET /a", "GET /a", "GET /a", "GET /a", "POST /b", "GET /healthz", "GET /closed"),
		Tier:    oneOf(l.random, "", "unknown", "fixed", "log", "counter", "queue", "slots", "team", "trial", "free", "several", "several"),
		IP:      oneOf(l.random, "192.0.2.1", "192.0.2.1", "192.0.2.1", "192.0.2.2", "2001:db8::1", "203.0.113.9"),
		Cost:    oneOf[int64](l.random, 0, 0, 0, 0, 2, 50),
		Peek:    l.random.IntN(10) == 0,
		Explain: l.random.IntN(10) == 0,

		Response: true,
		TTL:      60,
	}
	if c.Cost == 0 {
		c.Estimate = oneOf[int64](l.random, 0, 0, 25)
	}
	if l.random.IntN(10) == 0 {
		c.Limit = oneOf(l.random, &remoteLimit{"login", limit.FixedWindow, 2, 60}, &remoteLimit{"export", limit.Concurrency, 1, 0})
	}
	return c
}

// syncClocks moves the clocks of the servers to the middleware's time.
func (l *responseLaw) syncClocks() {
	for _, k := range l.limiters {
		k.Advance(l.local.Now().Sub(k.Now()))
	}
}

// request makes a random request, and more requests while that request runs.
func (l *responseLaw) request(depth int) {
	l.local.Advance(oneOf(l.random, 0, 0, 0, 333*time.Microsecond, 170*time.Millisecond, 2*time.Second))
	l.syncClocks()
	l.jitter = l.random.Float64()
	c, cost := l.randomCheck(), l.random.Int64N(12)
	decisions := [2]remoteDecision{ask(l.t, l.servers[0], c, false), ask(l.t, l.servers[1], c, true)}

	w := l.serveLocally(c, func(_ http.ResponseWriter, r *http.Request) {
		for depth < 3 && l.random.IntN(2) == 0 {
			l.request(depth + 1)
		}
		httpfront.Spent(r, cost)
	})
	l.syncClocks()
	for i := range decisions {
		l.compare(c, &decisions[i], w)
		l.limiters[i].kept[decisions[i].Hold].Settle(cost)
	}
}

func (l *responseLaw) serveLocally(c *remoteCheck, handler http.HandlerFunc) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(c.Route, " ")
	r := httptest.NewRequest(method, path, nil)
	r.RemoteAddr = netip.AddrPortFrom(netip.MustParseAddr(c.IP), 1).String()
	cfg := l.cfg
	cfg.Request = c.complete
	w := httptest.NewRecorder()
	httpfront.Middleware(cfg)(handler).ServeHTTP(w, r)
	return w
}

func (l *responseLaw) compare(c *remoteCheck, d *remoteDecision, w *httptest.ResponseRecorder) {
	if strings.Contains(w.Body.String(), "does not identify its client") {
		if d.Error == nil || d.Error.Field != "key" {
			l.t.Fatalf("%+v got %+v, want an error about the key", c, d)
		}
		l.seen["missing key"] = true
		return
	}
	wantResponse(l.t, d, w)
	if d.Hold != "" && (c.Peek || !d.Allowed) {
		l.t.Fatalf("%+v holds: %+v", c, d)
	}
	for kind, is := range map[string]bool{
		"reason " + d.Reason: !d.Allowed,
		"keyless and exempt": c.Key == "" && d.Allowed,
		"keyless and denied": c.Key == "" && !d.Allowed,
		"delay of several":   d.Delay > 0 && len(d.Limits) > 1,
		"delay of one":       d.Delay > 0 && len(d.Limits) == 0,
		"only a shadow":      len(d.Limits) == 1 && d.Limits[0].Shadow,
		"explained hold":     d.Explain != nil && d.Hold != "",
		"caller's hold":      c.Limit != nil && d.Hold != "",
		"no retry":           d.Response.Headers["X-Should-Retry"] != "",
	} {
		l.seen[kind] = l.seen[kind] || is
	}
}

// The field response has what the middleware sends. The servers also hold what the middleware holds:
// otherwise later responses would differ.
func TestResponseIsWhatTheMiddlewareSends(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(8) {
		l := newResponseLaw(t, seed, seen)
		for range 250 {
			l.request(0)
		}
	}
	for _, kind := range []string{
		"reason ", "reason blocked", "reason in_use", "reason cost_exceeds_limit", "reason missing_dimension",
		"missing key", "keyless and exempt", "keyless and denied", "delay of several", "delay of one", "only a shadow",
		"explained hold", "caller's hold", "no retry",
	} {
		if !seen[kind] {
			t.Errorf("no request had this outcome: %s", kind)
		}
	}
}

// failing is a limiter that changes its verdicts into those of a cluster with a failure.
type failing struct {
	*ringlimittest.Limiter
	change func(*limit.Verdict)
}

func (f failing) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	req.Peek = true
	v, err := f.Limiter.Check(ctx, req)
	f.change(&v)
	return v, err
}

func TestResponseDuringFailures(t *testing.T) {
	for name, change := range map[string]func(*limit.Verdict){
		"fails closed":   func(v *limit.Verdict) { v.Allowed, v.Reason, v.Source = false, limit.Unavailable, limit.SourceFallback },
		"fails open":     func(v *limit.Verdict) { v.Reason, v.Source = limit.Unavailable, limit.SourceFallback },
		"too many holds": func(v *limit.Verdict) { v.Allowed, v.Reason = false, limit.TooManyHolds },
	} {
		t.Run(name, func(t *testing.T) {
			cfg := httpfront.Config{Checker: failing{holding(), change}, Rand: func() float64 { return 0.9 }, MaxRetryWait: time.Second}
			d := ask(t, httpfront.NewAPI(cfg), &remoteCheck{Key: "k", Response: true}, false)
			w := httptest.NewRecorder()
			httpfront.Middleware(cfg)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, ofK())
			wantResponse(t, &d, w)
		})
	}
}
