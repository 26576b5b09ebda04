package httpfront

import (
	"bytes"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

func TestWarnsOfASharedAddressAlthoughSomeProxiesAreTrusted(t *testing.T) {
	for name, test := range map[string]struct {
		peer, forwardedFor string
		proxy              string // in the warning; empty: no warning
	}{
		"Istio":                           {"127.0.0.6:1", "203.0.113.9", "127.0.0.6"},
		"Istio with IPv6":                 {"[::6]:1", "203.0.113.9", "::6"},
		"another private proxy":           {"192.168.0.1:1", "203.0.113.9", "192.168.0.1"},
		"a proxy before a trusted proxy":  {"10.0.0.1:1", "203.0.113.9, 100.64.0.1", "100.64.0.1"},
		"a trusted proxy":                 {"10.0.0.1:1", "203.0.113.9", ""},
		"a forged header":                 {"10.0.0.1:1", "198.51.100.1, 203.0.113.9", ""},
		"a forged private address":        {"10.0.0.1:1", "junk, 127.0.0.6, 192.168.0.1, 203.0.113.9", ""},
		"a private client":                {"10.0.0.1:1", "192.168.0.1", ""},
		"a client in the trusted network": {"10.0.0.1:1", "10.0.0.2, 10.0.0.3", ""},
		"a private client without proxy":  {"192.168.0.1:1", "", ""},
	} {
		for _, entry := range []string{"middleware", "edge", "authorize"} {
			t.Run(name+"/"+entry, func(t *testing.T) {
				bubble.Test(t, func(t *testing.T) {
					var log bytes.Buffer
					c := &observed{Counters: fronttest.Limited(t, 1)}
					cfg := config(c.Counters)
					cfg.Checker, cfg.Logger, cfg.Edge = c, slog.New(slog.NewTextHandler(&log, nil)), entry == "edge"
					cfg.Identity = identity(t, IdentityConfig{TrustedProxies: []string{"10.0.0.0/8"}})
					h := Middleware(cfg)(http.NotFoundHandler())
					if entry == "authorize" {
						h = NewAPI(cfg)
					}
					var lines []string
					if test.forwardedFor != "" {
						lines = append(lines, "X-Forwarded-For: "+test.forwardedFor)
					}
					fronttest.Do(h, fronttest.From(test.peer, "GET", "/v1/authorize", lines...))
					fronttest.Do(h, fronttest.From(test.peer, "GET", "/v1/authorize", lines...)) // is denied
					if test.proxy == "" && (log.Len() > 0 || len(c.reasons) > 0) {
						t.Errorf("a false alarm: %q, %s", c.reasons, log.String())
					}
					warned := strings.Contains(log.String(), "clients share one limit") && strings.Contains(log.String(), "proxy="+test.proxy)
					if test.proxy != "" && (!warned || len(c.reasons) != 2) {
						t.Errorf("no warning: %q, %s", c.reasons, log.String())
					}
				})
			})
		}
	}
}

// A public address may be a load balancer or a client that forges the header, so only the log mentions it.
func TestWarnsOfAPublicProxyOnceItIsDenied(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		c := &observed{Counters: fronttest.Limited(t, 1)}
		cfg := config(c.Counters)
		cfg.Checker, cfg.Logger = c, slog.New(slog.NewTextHandler(&log, nil))
		cfg.Identity = identity(t, IdentityConfig{TrustedProxies: []string{"10.0.0.0/8"}})
		h := Middleware(cfg)(http.NotFoundHandler())
		fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/", "X-Forwarded-For: 203.0.113.1"))
		if log.Len() > 0 {
			t.Errorf("before a denial: %s", log.String())
		}
		w := fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/", "X-Forwarded-For: 203.0.113.2"))
		if w.Code != http.StatusTooManyRequests || !strings.Contains(log.String(), "address=192.0.2.1") || len(c.reasons) > 0 {
			t.Errorf("%d, %q, %s", w.Code, c.reasons, log.String())
		}
	})
}

// Without X-Forwarded-For, a sidecar may be relaying only health probes.
func TestWarnsOfASidecarThatNamesNoClient(t *testing.T) {
	for name, test := range map[string]struct {
		trusted     string
		edge        bool
		afterDenial bool
	}{
		"not trusted": {"10.0.0.0/8", false, false},
		"trusted":     {"127.0.0.6", false, true},
		"at an edge":  {"10.0.0.0/8", true, true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				c := &observed{Counters: fronttest.Limited(t, 1)}
				cfg := config(c.Counters)
				cfg.Checker, cfg.Logger, cfg.Edge = c, slog.New(slog.NewTextHandler(&log, nil)), test.edge
				cfg.Identity = identity(t, IdentityConfig{TrustedProxies: []string{test.trusted}})
				h := Middleware(cfg)(http.NotFoundHandler())
				fronttest.Do(h, fronttest.From("127.0.0.6:1", "GET", "/"))
				if silent := log.Len() == 0 && len(c.reasons) == 0; silent != test.afterDenial {
					t.Errorf("before a denial: %q, %s", c.reasons, log.String())
				}
				fronttest.Do(h, fronttest.From("127.0.0.6:1", "GET", "/"))
				if !strings.Contains(log.String(), "clients share one limit") || len(c.reasons) == 0 {
					t.Errorf("after a denial: %q, %s", c.reasons, log.String())
				}
			})
		})
	}
}
