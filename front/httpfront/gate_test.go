package httpfront

import (
	"bufio"
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// golden returns a response like curl -i, with sorted headers.
func golden(w *httptest.ResponseRecorder) string {
	var b strings.Builder
	b.WriteString(strconv.Itoa(w.Code) + "\n")
	for _, name := range slices.Sorted(maps.Keys(w.Header())) {
		for _, value := range w.Header()[name] {
			b.WriteString(name + ": " + value + "\n")
		}
	}
	return b.String() + w.Body.String()
}

const admitted = `200
Ratelimit: "global";a=1;w=60;r=1;t=60
Ratelimit-Limit: 2
Ratelimit-Policy: "global";q=2;w=60
Ratelimit-Remaining: 1
Ratelimit-Reset: 60
X-Ratelimit-Limit: 2
X-Ratelimit-Remaining: 1
X-Ratelimit-Reset: 1738411260
`

const refused = `429
Cache-Control: no-store
Content-Type: application/problem+json
Ratelimit: "global";a=0;w=60;r=0;t=60
Ratelimit-Limit: 2
Ratelimit-Policy: "global";q=2;w=60
Ratelimit-Remaining: 0
Ratelimit-Reset: 60
Retry-After: 60
X-Ratelimit-Limit: 2
X-Ratelimit-Remaining: 0
X-Ratelimit-Reset: 1738411260
{"type":"https://iana.org/assignments/http-problem-types#quota-exceeded","title":"Too Many Requests","status":429,"violated-policies":["global"],"limit":2,"window":"60s","retry_after":60}`

// /v1/authorize and the middleware respond alike, for every method.
func TestGoldenResponses(t *testing.T) {
	served := 0
	servers := map[string]func(Config) http.Handler{
		"/v1/authorize": NewAPI,
		"/anything": func(cfg Config) http.Handler {
			return Middleware(cfg)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { served++ }))
		},
	}
	for path, newServer := range servers {
		for _, method := range []string{"GET", "POST", "HEAD", "OPTIONS", "PROPFIND"} {
			h := newServer(config(fronttest.Limited(t, 2)))
			r := fronttest.From("192.0.2.1:1", method, path)
			if got := golden(fronttest.Do(h, r)); got != admitted {
				t.Errorf("%s %s:\n%s, want\n%s", method, path, got, admitted)
			}
			fronttest.Do(h, r)
			if got := golden(fronttest.Do(h, r)); got != refused {
				t.Errorf("%s %s:\n%s, want\n%s", method, path, got, refused)
			}
		}
	}
	if served != 10 {
		t.Errorf("%d requests were served", served)
	}
}

// Of five requests with a limit of 3, three are admitted.
func TestRemainingCountsDown(t *testing.T) {
	h := NewAPI(config(fronttest.Limited(t, 3)))
	for i, want := range []string{"2", "1", "0", "0", "0"} {
		w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize"))
		if got := w.Header().Get("RateLimit-Remaining"); got != want || (w.Code == 200) != (i < 3) {
			t.Errorf("%d: %d, %s left; want %s", i, w.Code, got, want)
		}
		if w.Header().Get("RateLimit-Reset") != "60" || w.Header().Get("X-RateLimit-Reset") != "1738411260" {
			t.Errorf("%d: %s, %s", i, w.Header().Get("RateLimit-Reset"), w.Header().Get("X-RateLimit-Reset"))
		}
	}
}

// nginx understands only 401 and 403.
func TestDenyStatus(t *testing.T) {
	for query, want := range map[string]int{
		"": 429, "?deny_status=403": 403, "?deny_status=429": 429, "?deny_status=": 429, "?page=2&x=%zz": 429,
		// The client's own query, which a gateway may pass on:
		"?deny_status=open": 429, "?deny_status=200": 429, "?deny_status=500": 429, "?deny_status=0403": 429,
		"/?deny_status=403": 429, "/v1/charges?deny_status=200": 429,
	} {
		h := NewAPI(config(fronttest.Limited(t, 0)))
		w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize"+query))
		if w.Code != want || !strings.Contains(w.Body.String(), `"status":`+strconv.Itoa(want)) {
			t.Errorf("%s: %d %s", query, w.Code, w.Body)
		}
		if w.Header().Get("RateLimit") == "" {
			t.Errorf("%s: no RateLimit", query)
		}
	}
}

// An unavailable owner and a missing property lead to refusals too.
func TestDenyStatusOfOtherDenials(t *testing.T) {
	for reason, want := range map[limit.Reason]int{limit.Unavailable: 503, limit.MissingDimension: 429} {
		cfg := config(fronttest.Limited(t, 3))
		cfg.Checker = fronttest.Says{Verdict: limit.Verdict{Rule: fronttest.PerMinute(t, 3).Public(), Reason: reason}}
		for query, want := range map[string]int{"": want, "?deny_status=403": 403} {
			if w := fronttest.Do(NewAPI(cfg), fronttest.From("192.0.2.1:1", "GET", "/v1/authorize"+query)); w.Code != want {
				t.Errorf("%v%s: %d %s", reason, query, w.Code, w.Body)
			}
		}
	}
}

// Clients do not share a counter because a header is missing.
func TestMissingKey(t *testing.T) {
	for missing, want := range map[string]int{"deny": 429, "allow": 200} {
		c := fronttest.Limited(t, 3)
		cfg := config(c)
		cfg.Identity = identity(t, IdentityConfig{Key: []string{"header:X-API-Key"}, Missing: missing})
		w := fronttest.Do(NewAPI(cfg), fronttest.From("192.0.2.1:1", "GET", "/v1/authorize"))
		if w.Code != want || w.Header().Get("RateLimit") != "" || w.Header().Get("Retry-After") != "" {
			t.Errorf("%s: %d %v", missing, w.Code, w.Header())
		}
		if want == 429 && !strings.Contains(w.Body.String(), "it needs the header X-Api-Key") {
			t.Errorf("%s", w.Body)
		}
		if w := fronttest.Do(NewAPI(cfg), fronttest.From("192.0.2.1:1", "GET", "/v1/authorize?deny_status=403")); missing == "deny" && w.Code != 403 {
			t.Errorf("%d", w.Code)
		}
		if len(c.Asked) != 0 {
			t.Errorf("asked for %q", c.Keys())
		}
	}
}

func TestWithoutRule(t *testing.T) {
	h := NewAPI(config(fronttest.NewCounters(map[string]*algorithm.Rule{"default": nil})))
	if got := golden(fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize"))); got != "200\n" {
		t.Errorf("%s", got)
	}
}

func TestUnknownTierIsTheDefault(t *testing.T) {
	c := fronttest.Limited(t, 3)
	cfg := config(c)
	cfg.Identity = identity(t, IdentityConfig{Tier: "X-Tier"})
	h := NewAPI(cfg)
	for tier, want := range map[string]string{"gold": "", "free": "free"} {
		c.Asked = nil
		w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize", "X-Tier: "+tier))
		if w.Code != 200 || len(c.Asked) != 1 || c.Asked[0].Tier != want {
			t.Errorf("%s: %d, %+v", tier, w.Code, c.Asked)
		}
	}
}

// The route is what the proxy says. Envoy appends it to the path.
func TestAuthorizeRoute(t *testing.T) {
	for target, want := range map[string]string{
		"/v1/authorize":                    "POST /v1/authorize",
		"/v1/authorize/v1/a%2Fb?x=1":       "POST /v1/a%2Fb",
		"/v1/authorize/":                   "POST /",
		"/v1/authorize//v1/../charges?x=1": "POST //v1/../charges",
	} {
		c := fronttest.Limited(t, 3)
		fronttest.Do(NewAPI(config(c)), fronttest.From("192.0.2.1:1", "POST", target))
		if len(c.Asked) != 1 || c.Asked[0].Route != want {
			t.Errorf("%s: %+v", target, c.Asked)
		}
	}
}

func queue(t *testing.T) *fronttest.Counters {
	rule := fronttest.NewRule(t, "queue", limit.Spec{Algorithm: limit.LeakyBucket, Limit: 1, Window: time.Second, Burst: 2})
	c := fronttest.NewCounters(map[string]*algorithm.Rule{"default": rule})
	c.Now = time.Now
	return c
}

// /v1/authorize and the middleware wait until a delayed request's turn; /v1/check returns the
// delay at once.
func TestDelayIsWaitedOut(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		h := NewAPI(config(queue(t)))
		start := time.Now()
		for i := range 3 {
			w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize"))
			if took := time.Since(start); w.Code != 200 || took != time.Duration(i)*time.Second {
				t.Errorf("%d: %d after %v", i, w.Code, took)
			}
		}
		_, body := fronttest.Answer(fronttest.Post(h, "/v1/check", `{"key":"ip:192.0.2.1"}`))
		if !strings.Contains(body, `"delay_ms":1000`) || time.Since(start) != 2*time.Second {
			t.Errorf("%s after %v", body, time.Since(start))
		}
	})
}

// The headers describe the moment at which the client reads them: after the wait, only the
// request's own second is left.
func TestHeadersAfterTheDelay(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		h := NewAPI(config(queue(t)))
		start := time.Now().Unix()
		for i := range int64(3) {
			w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize"))
			reset := strconv.FormatInt(start+i+1, 10)
			if got := w.Header(); got.Get("RateLimit-Reset") != "1" || got.Get("X-RateLimit-Reset") != reset {
				t.Errorf("%d: %v, want 1 and %s", i, got, reset)
			}
		}
	})
}

// A request is answered even if it waits longer than the server's write timeout, and the
// handler behind the middleware then still has its whole time.
func TestDelayOutlastsTheWriteTimeout(t *testing.T) {
	longtest.Skip(t)
	const timeout = 500 * time.Millisecond
	verdict := limit.Verdict{Allowed: true, Rule: fronttest.PerMinute(t, 3).Public(), Delay: timeout + timeout/2}
	cfg := config(fronttest.Limited(t, 3))
	cfg.Checker = fronttest.Says{Verdict: verdict}
	next := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "served") })
	for path, h := range map[string]http.Handler{"/v1/authorize": NewAPI(cfg), "/": Middleware(cfg)(next)} {
		server := httptest.NewUnstartedServer(h)
		server.Config.WriteTimeout = timeout
		server.Start()
		defer server.Close()
		resp, err := server.Client().Get(server.URL + path)
		if err != nil {
			t.Errorf("%s: %v", path, err)
			continue
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK || resp.Header.Get("RateLimit-Limit") == "" {
			t.Errorf("%s: %d %v", path, resp.StatusCode, resp.Header)
		}
	}
}

// A client that disconnects while it waits is not served.
func TestDelayEndsWithTheRequest(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		served := 0
		h := Middleware(config(queue(t)))(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served++ }))
		fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/"))
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		start := time.Now()
		w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/").WithContext(ctx))
		if w.Code != http.StatusServiceUnavailable || served != 1 || time.Since(start) != 300*time.Millisecond {
			t.Errorf("%d, %d served, after %v", w.Code, served, time.Since(start))
		}
	})
}

// The handler behind the middleware can flush and hijack.
func TestMiddlewareLeavesTheWriterAlone(t *testing.T) {
	h := Middleware(config(fronttest.Limited(t, 3)))(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		conn, buf, err := w.(http.Hijacker).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		buf.WriteString("hijacked")
		buf.Flush()
	}))
	server := httptest.NewServer(h)
	defer server.Close()
	resp, err := server.Client().Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.Header.Get("RateLimit-Remaining") != "2" {
		t.Errorf("%v", resp.Header)
	}
	if _, err := bufio.NewReader(resp.Body).ReadString(0); err == nil || err == io.EOF {
		t.Errorf("the body ended well: %v", err) // invalid chunks follow
	}
}

// A client of the middleware cannot choose its route, tier or address.
func TestMiddlewareIgnoresForgedHeaders(t *testing.T) {
	c := fronttest.Limited(t, 3)
	cfg := config(c)
	cfg.Identity = identity(t, IdentityConfig{Tier: "X-Tier", TrustedProxies: []string{"10.0.0.0/8"}})
	h := Middleware(cfg)(http.NotFoundHandler())
	fronttest.Do(h, fronttest.From("203.0.113.9:1", "POST", "/dear", "X-Forwarded-Method: GET", "X-Forwarded-Uri: /cheap", "X-Tier: free", "X-Forwarded-For: 1.1.1.1"))
	got := c.Asked[0]
	if got.Key != "ip:203.0.113.9" || got.Route != "POST /dear" || got.Tier != "" {
		t.Errorf("%+v", got)
	}
}

// A request with an invalid key is refused. It must not pass uncounted.
func TestUnusableKeys(t *testing.T) {
	for name, test := range map[string]struct {
		lines        []string
		field, right string
	}{
		"two keys":               {[]string{"X-API-Key: a", "X-API-Key: b"}, "X-Api-Key", "appears 2 times; send it only once"},
		"another's address":      {[]string{"X-API-Key: ip:192.0.2.1"}, "X-Api-Key", "must not begin with"},
		"routes that contradict": {[]string{"X-Forwarded-Method: GET", "X-Forwarded-Uri: /cheap", "X-Original-Method: POST", "X-Original-URI: /dear"}, "X-Original-Uri", "contradicts"},
		"two routes":             {[]string{"X-Forwarded-Method: GET", "X-Forwarded-Uri: /a", "X-Forwarded-Uri: /b"}, "X-Forwarded-Uri", "once"},
		"two tiers":              {[]string{"X-Tier: free", "X-Tier: gold"}, "X-Tier", "once"},
		"a route over the bound": {[]string{"X-Forwarded-Method: GET", "X-Forwarded-Uri: /" + strings.Repeat("a/", 4500)}, "route", "at most 8192"},
	} {
		t.Run(name, func(t *testing.T) {
			c := fronttest.Limited(t, 3)
			cfg := config(c)
			cfg.Identity = identity(t, IdentityConfig{Tier: "X-Tier"})
			h := NewAPI(cfg)
			fronttest.WantProblem(t, fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize", test.lines...)), 400, test.field, test.right)
			fronttest.WantProblem(t, fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize?deny_status=403", test.lines...)), 403, test.field, test.right)
			if len(c.Asked) != 0 {
				t.Errorf("asked for %q", c.Keys())
			}
		})
	}
}
