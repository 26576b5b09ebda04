package httpfront

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// gateHandler returns /v1/authorize or the middleware.
func gateHandler(cfg Config, via gate.Entrypoint) http.Handler {
	if via == gate.ViaAuthorize {
		return NewAPI(cfg)
	}
	cfg.Edge = via == gate.ViaEdge
	return Middleware(cfg)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
}

func TestAttributeValues(t *testing.T) {
	const (
		refused = "status 400"
		absent  = "absent"
		proxy   = "10.0.0.1:1"
		client  = "192.0.2.1:1"
	)
	long := strings.Repeat("a", limit.MaxKeyBytes+1)
	forwarded := func(uri string) []string { return []string{"X-Forwarded-Method: GET", "X-Forwarded-Uri: " + uri} }
	for _, test := range []struct {
		source       string
		via          gate.Entrypoint
		addr, target string
		lines        []string
		want         string
	}{
		{"header:x-org-ID", gate.ViaAuthorize, proxy, gate.AuthorizePath, []string{"X-ORG-id:  Acme "}, "Acme"},
		{"header:X-Org", gate.ViaMiddleware, client, "/", []string{"X-Org: acme"}, "acme"},
		{"header:X-Org", gate.ViaEdge, client, "/", nil, absent},
		{"header:X-Org", gate.ViaEdge, client, "/", []string{"X-Org: "}, absent},
		{"header:X-Org", gate.ViaEdge, client, "/", []string{"X-Org: ", "X-Org: acme"}, refused},
		{"header:X-Org", gate.ViaEdge, client, "/", []string{"X-Org: \xff"}, keytext.Hash("\xff")},
		{"header:X-Org", gate.ViaEdge, client, "/", []string{"X-Org: " + long}, keytext.Hash(long)},

		{"host", gate.ViaAuthorize, proxy, gate.AuthorizePath, []string{"X-Forwarded-Host: API.Example.:8443"}, "api.example"},
		{"host", gate.ViaAuthorize, proxy, "http://Own.example:80/v1/authorize/a", nil, "own.example"},
		{"host", gate.ViaAuthorize, proxy, gate.AuthorizePath, []string{"X-Forwarded-Host: a.example:80:81"}, "a.example"},
		{"host", gate.ViaAuthorize, proxy, gate.AuthorizePath, []string{"X-Forwarded-Host: [2001:DB8:0::1]:80"}, "2001:db8::1"},
		{"host", gate.ViaAuthorize, proxy, gate.AuthorizePath, []string{"X-Forwarded-Host: a.example, b.example"}, refused},
		{"host", gate.ViaAuthorize, proxy, gate.AuthorizePath, []string{"X-Forwarded-Host: a.example", "X-Forwarded-Host: b"}, refused},
		{"host", gate.ViaEdge, client, "http://:80/", nil, refused},
		{"host", gate.ViaEdge, client, "http://./", nil, refused},
		{"host", gate.ViaMiddleware, proxy, "http://own.example/", []string{"X-Forwarded-Host: a.example"}, "own.example"},
		{"host:x-forwarded-host", gate.ViaMiddleware, proxy, "http://own.example/", []string{"X-Forwarded-Host: A.example:80"}, "a.example"},
		{"host:x-forwarded-host", gate.ViaMiddleware, proxy, "http://own.example/", nil, "own.example"},
		{"host:x-forwarded-host", gate.ViaMiddleware, client, "http://own.example/", []string{"X-Forwarded-Host: a.example"}, "own.example"},
		{"host:X-Site", gate.ViaAuthorize, proxy, gate.AuthorizePath, []string{"X-Forwarded-Host: a.example", "X-Site: b.example"}, "b.example"},
		{"host", gate.ViaMiddleware, client, "http://own.example/", []string{"X-Forwarded-Host: a.example"}, "own.example"},
		{"host", gate.ViaEdge, proxy, "http://own.example/", []string{"X-Forwarded-Host: a.example"}, "own.example"},

		{"query:org", gate.ViaAuthorize, proxy, gate.AuthorizePath + "?org=own", forwarded("/a?x=%zz;y&%6frg=a%20b"), "a b"},
		{"query:org", gate.ViaAuthorize, proxy, gate.AuthorizePath + "?org=own", nil, absent},
		{"query:org", gate.ViaAuthorize, proxy, gate.AuthorizePath + "/a?org=acme", nil, "acme"},
		{"query:org", gate.ViaAuthorize, proxy, gate.AuthorizePath, append(forwarded("/a"), "X-Original-Method: GET", "X-Original-URI: /a?org=a"), refused},
		{"query:org", gate.ViaMiddleware, client, "/?org=own", forwarded("/?org=forged"), "own"},
		{"query:org", gate.ViaMiddleware, proxy, "/?org=own", forwarded("/?org=forged"), "own"},
		{"query:org", gate.ViaEdge, client, "/?org=a&org=a", nil, "a"},
		{"query:org", gate.ViaEdge, client, "/?org=", nil, absent},
		{"query:org", gate.ViaEdge, client, "/?org=&org=a", nil, refused},
		{"query:org", gate.ViaEdge, client, "/?org=%zz", nil, refused},
		{"query:org", gate.ViaEdge, client, "/?org=%ff", nil, keytext.Hash("\xff")},
		{"query:org", gate.ViaEdge, client, "/?x=1;org=a", nil, refused},
		{"query:org", gate.ViaAuthorize, proxy, gate.AuthorizePath, forwarded("/?org=a#1"), refused},

		{"cookie:org", gate.ViaEdge, client, "/", []string{"Cookie: a=b", `Cookie: xorg=c; org="%61cme"`}, "acme"},
		{"cookie:org", gate.ViaEdge, client, "/", []string{`Cookie: org=ü\100%`}, `ü\100%`},
		{"cookie:org", gate.ViaEdge, client, "/", []string{"Cookie: org=a", "Cookie: org=b"}, refused},
		{"cookie:org", gate.ViaEdge, client, "/", []string{"Cookie: org="}, absent},
	} {
		c := fronttest.Limited(t, 10)
		cfg := config(c)
		cfg.Identity = identity(t, IdentityConfig{TrustedProxies: []string{"10.0.0.1"}, Attributes: map[string]string{"a": test.source}})
		w := fronttest.Do(gateHandler(cfg, test.via), fronttest.From(test.addr, "GET", test.target, test.lines...))
		got := fmt.Sprint("status ", w.Code)
		if len(c.Asked) > 0 {
			value, ok := c.Asked[0].Attributes["a"]
			got = value
			if !ok {
				got = absent
			}
		}
		if got != test.want {
			t.Errorf("%s of %s %.80q: got %q, want %q", test.source, test.target, test.lines, got, test.want)
		}
	}
}

func TestAttributesOfTheProgramTakePrecedence(t *testing.T) {
	c := fronttest.Limited(t, 10)
	own := map[string]string{"org": "verified"}
	cfg := config(c)
	cfg.Identity = identity(t, IdentityConfig{Attributes: map[string]string{"org": "header:X-Org", "team": "query:team"}})
	cfg.Query = func(*http.Request) string { return "team=original" }
	cfg.Request = func(_ *http.Request, q *limit.Request) error {
		q.Attributes = own
		return nil
	}
	fronttest.Do(gateHandler(cfg, gate.ViaMiddleware), fronttest.From("192.0.2.1:1", "GET", "/?team=rewritten", "X-Org: forged"))
	want := map[string]string{"org": "verified", "team": "original"}
	if got := c.Asked[0].Attributes; !maps.Equal(got, want) || len(own) != 1 {
		t.Errorf("got %v, want %v; the program's map is now %v", got, want, own)
	}
}

func TestInvalidAttributeSettings(t *testing.T) {
	many := map[string]string{}
	for i := range limit.MaxAttributes + 1 {
		many[fmt.Sprint(i)] = "host"
	}
	for want, sources := range map[string]map[string]string{
		`identity.attributes.a: "X-Org" is unknown`:          {"a": "X-Org"},
		`identity.attributes.a: "query:" is unknown`:         {"a": "query:"},
		`identity.attributes.a: "cookie:a=b" is unknown`:     {"a": "cookie:a=b"},
		`identity.attributes.a: "a b" is not a valid header`: {"a": "host:a b"},
		`identity.attributes.a: "a b" is not a valid head`:   {"a": "header:a b"},
		`"header:host" cannot be used; write host`:           {"a": "header:host"},
		`identity.attributes: "" is not a valid name`:        {"": "host"},
		`identity.attributes: has 33 entries`:                many,
	} {
		_, err := NewIdentity(IdentityConfig{Attributes: sources})
		if _, ok := errors.AsType[*gate.SettingError](err); !ok || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// countingByOrg is a Checker with a rule that counts by the attribute org.
type countingByOrg struct{ *fronttest.Counters }

func (countingByOrg) CountedAttributes() map[string]string {
	return map[string]string{"org": "per-org"}
}

func TestWarningAboutAnAttributeThatRequestsNeverHave(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		configured := map[string]string{"org": "header:X-Org"}
		for name, test := range map[string]struct {
			sources  map[string]string
			first    []string // the headers of the first request
			requests int
			want     string
		}{
			"not configured":    {nil, []string{"X-Org: a"}, 1, "add the attribute to identity.attributes"},
			"logged once":       {nil, nil, 100, "add the attribute to identity.attributes"},
			"not passed on":     {configured, nil, gate.AttributePatience, "passes on header:X-Org"},
			"too early to tell": {configured, nil, gate.AttributePatience - 1, ""},
			"sometimes there":   {configured, []string{"X-Org: a"}, 100, ""},
		} {
			var log bytes.Buffer
			c := fronttest.Limited(t, 1000)
			cfg := config(c)
			cfg.Checker = countingByOrg{c}
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			cfg.Identity = identity(t, IdentityConfig{Attributes: test.sources})
			h := NewAPI(cfg)
			fronttest.Post(h, "/v1/check", `{"key":"not a gateway"}`)
			fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", gate.AuthorizePath, test.first...))
			for range test.requests - 1 {
				fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", gate.AuthorizePath))
			}
			warnings := strings.Count(log.String(), "rule=per-org attribute=org")
			if warnings != min(len(test.want), 1) || !strings.Contains(log.String(), test.want) {
				t.Errorf("%s: the log is %q, want %q", name, log.String(), test.want)
			}
		}
	})
}

func TestNoWarningAboutARequestWithItsOwnLimit(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		c := fronttest.Limited(t, 1000)
		cfg := config(c)
		cfg.Checker = countingByOrg{c}
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		cfg.Request = func(_ *http.Request, q *limit.Request) error {
			q.Limit = &limit.CallerLimit{Name: "own"}
			return nil
		}
		h := gateHandler(cfg, gate.ViaMiddleware)
		for range gate.AttributePatience {
			fronttest.Do(h, fronttest.From("192.0.2.1:1", "GET", "/"))
		}
		if len(c.Asked) != gate.AttributePatience || strings.Contains(log.String(), "attribute=org") {
			t.Errorf("after %d checks, the log is %q", len(c.Asked), log.String())
		}
	})
}
