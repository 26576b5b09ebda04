package httpfront

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// observed is a Checker that is also an Observer.
type observed struct {
	*fronttest.Counters
	reasons []string
}

func (o *observed) Unidentified(reason string) { o.reasons = append(o.reasons, reason) }

// The operator sees requests that are refused for their key, or counted as one client: in a
// metric, and in one log line a minute without any key.
func TestUnidentified(t *testing.T) {
	const secret = "s3cret"
	for name, test := range map[string]struct {
		lines  []string
		status int
		reason string
		log    string
	}{
		"no key":     {nil, 429, "missing", `needs="the header Authorization"`},
		"two keys":   {[]string{"Authorization: " + secret, "Authorization: " + secret + "2"}, 400, "unusable", "header=Authorization"},
		"an address": {[]string{"Authorization: ip:" + secret}, 400, "unusable", "header=Authorization"},
		"two tiers":  {[]string{"Authorization: a", "X-Tier: " + secret, "X-Tier: b"}, 400, "unusable", "header=X-Tier"},
		"a route too long": {[]string{"Authorization: a", "X-Original-Method: GET", "X-Original-URI: /" + secret + strings.Repeat("a/", 4500)},
			400, "unusable", "header=route"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				c := &observed{Counters: fronttest.Limited(t, 3)}
				now := fronttest.Noon
				cfg := config(c.Counters)
				cfg.Checker, cfg.Now, cfg.Logger = c, func() time.Time { return now }, slog.New(slog.NewTextHandler(&log, nil))
				cfg.Identity = identity(t, IdentityConfig{Key: []string{"header:Authorization"}, Tier: "X-Tier", AddressLimit: "off"})
				h := NewAPI(cfg)
				for range 50 {
					if w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/v1/authorize", test.lines...)); w.Code != test.status {
						t.Fatalf("%d %s", w.Code, w.Body)
					}
					now = now.Add(2 * time.Second)
				}
				if len(c.reasons) != 50 || !slices.Contains(gate.UnidentifiedReasons(), test.reason) || slices.ContainsFunc(c.reasons, func(r string) bool { return r != test.reason }) {
					t.Errorf("told %q", c.reasons)
				}
				lines := strings.Split(strings.TrimSpace(log.String()), "\n")
				if len(lines) != 2 || !strings.Contains(lines[0], "requests=1 ") || !strings.Contains(lines[1], "requests=30 ") {
					t.Errorf("%s", log.String())
				}
				if !strings.Contains(lines[0], test.log) || strings.Contains(log.String(), secret) {
					t.Errorf("%s", lines[0])
				}
			})
		})
	}
}

// If all clients have the address of their proxy, they are counted as one, and the log says so.
func TestSharedAddress(t *testing.T) {
	for name, test := range map[string]struct {
		trusted []string
		lines   []string
		told    int
	}{
		"a proxy that is not listed":     {[]string{"none"}, []string{"X-Forwarded-For: 203.0.113.9"}, 1},
		"one that is trusted by default": {nil, []string{"X-Forwarded-For: 203.0.113.9"}, 0},
		"one that tells nobody's":        {[]string{"10.0.0.1"}, []string{"X-Forwarded-Uri: /x"}, 1},
		"a proxy that is":                {[]string{"10.0.0.1"}, []string{"X-Forwarded-For: 203.0.113.9"}, 0},
		"a client":                       {nil, nil, 0},
		"clients that say who they are":  {[]string{"none"}, []string{"X-Forwarded-For: 203.0.113.9", "X-API-Key: a"}, 0},
	} {
		c := &observed{Counters: fronttest.Limited(t, 3)}
		cfg := config(c.Counters)
		cfg.Checker, cfg.Identity = c, identity(t, IdentityConfig{TrustedProxies: test.trusted})
		if w := fronttest.Do(NewAPI(cfg), fronttest.From("10.0.0.1:1", "GET", "/v1/authorize", test.lines...)); w.Code != 200 || len(c.reasons) != test.told {
			t.Errorf("%s: %d, told %q", name, w.Code, c.reasons)
		}
	}
}

// exceptPreflights allows anonymous preflights, as a rule by client does.
type exceptPreflights struct{ *fronttest.Counters }

func (c exceptPreflights) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	if req.Preflight && req.Key == "ip:10.0.0.1" {
		return limit.Verdict{Allowed: true}, nil
	}
	return c.Counters.Check(ctx, req)
}

// A browser sends a preflight without the key, and sends no request if it is refused.
func TestPreflight(t *testing.T) {
	asks := []string{"Origin: https://app.example", "Access-Control-Request-Method: POST", "Access-Control-Request-Headers: x-api-key"}
	with := func(lines ...string) []string { return append(lines, asks...) }
	for name, test := range map[string]struct {
		method, target string
		lines          []string
		status         int
	}{
		"Envoy":                     {"OPTIONS", "/v1/authorize/x", asks, 200},
		"Caddy, Traefik":            {"GET", "/v1/authorize", with("X-Forwarded-Method: OPTIONS", "X-Forwarded-Uri: /x"), 200},
		"nginx":                     {"GET", "/v1/authorize", with("X-Original-Method: OPTIONS", "X-Original-URI: /x"), 200},
		"the request itself":        {"GET", "/v1/authorize", with("X-Forwarded-Method: POST", "X-Forwarded-Uri: /x"), 429},
		"OPTIONS of another reason": {"OPTIONS", "/v1/authorize", asks[:1], 429},
		"with a key it is counted":  {"OPTIONS", "/v1/authorize", with("X-API-Key: used up"), 429},
	} {
		c := fronttest.Limited(t, 0)
		cfg := config(c)
		cfg.Checker = exceptPreflights{c}
		cfg.Identity = identity(t, IdentityConfig{Key: []string{"header:X-API-Key"}})
		if w := fronttest.Do(NewAPI(cfg), fronttest.From("10.0.0.1:1", test.method, test.target, test.lines...)); w.Code != test.status {
			t.Errorf("%s: %d %s", name, w.Code, w.Body)
		}
	}
}

// Behind an untrusted proxy on a Unix socket, fake keys are not limited. The log says so once. It
// says nothing if clients connect directly.
func TestWarnsOfAProxyOnAUnixSocket(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		cfg := config(fronttest.Limited(t, 9))
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		h := Middleware(cfg)(http.NotFoundHandler())
		fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/", "X-API-Key: a"))
		if log.Len() > 0 {
			t.Errorf("%s", log.String())
		}
		for range 3 {
			fronttest.Do(h, fronttest.From("@", "GET", "/", "X-API-Key: a", "X-Forwarded-For: 192.0.2.1"))
		}
		if strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), "to IdentityConfig.TrustedProxies") {
			t.Errorf("%s", log.String())
		}
	})
}

// A gateway that sends no headers of its own is taken for one client. The log tells the
// operator why its clients are refused, and what to set; but it says nothing if one client
// reaches its own limit.
func TestTellsOfCrowdedAddress(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		for _, byAddress := range []bool{true, false} {
			var log bytes.Buffer
			rule := fronttest.PerMinute(t, 0)
			rule.Quiet = byAddress
			cfg := config(fronttest.NewCounters(map[string]*algorithm.Rule{"default": rule}))
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			h := NewAPI(cfg)
			for range 3 {
				if w := fronttest.Do(h, fronttest.From("10.0.0.1:1", "GET", "/v1/authorize", "X-API-Key: s3cret")); w.Code != 429 {
					t.Fatalf("%d %s", w.Code, w.Body)
				}
			}
			told := strings.Count(log.String(), "\n") == 1 && strings.Contains(log.String(), "identity.address_limit to off") && strings.Contains(log.String(), "address=10.0.0.1")
			if told != byAddress || !byAddress && log.Len() > 0 || strings.Contains(log.String(), "s3cret") {
				t.Errorf("by address %v: %s", byAddress, log.String())
			}
		}
	})
}
