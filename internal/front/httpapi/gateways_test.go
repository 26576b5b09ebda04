package httpapi

import (
	"bufio"
	"net/http"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/front/gate"
)

// What gateways send by themselves for POST /app/x?deny_status=open&b=2 with "X-API-Key: k"
// from 203.0.113.9. These are recordings with other addresses.
const (
	byEnvoy = `POST /v1/authorize/app/x?deny_status=open&b=2 HTTP/1.1
host: api.example
content-length: 0
x-envoy-internal: true
x-envoy-expected-rq-timeout-ms: 1000`
	byEnvoyWithHeaders = `POST /v1/authorize/app/x?deny_status=open&b=2 HTTP/1.1
host: api.example
content-length: 0
x-forwarded-for: 203.0.113.9
x-api-key: k
x-envoy-internal: true
x-envoy-expected-rq-timeout-ms: 1000`
	byTraefik = `GET /v1/authorize HTTP/1.1
Host: 10.0.0.2:7700
User-Agent: curl/7.88.1
Accept: */*
Content-Type: application/x-www-form-urlencoded
X-Api-Key: k
X-Forwarded-For: 203.0.113.9
X-Forwarded-Host: api.example
X-Forwarded-Method: POST
X-Forwarded-Port: 80
X-Forwarded-Proto: http
X-Forwarded-Server: gateway
X-Forwarded-Uri: /app/x?deny_status=open&b=2
X-Real-Ip: 203.0.113.9
Accept-Encoding: gzip`
	byCaddy = `GET /v1/authorize?deny_status=open&b=2 HTTP/1.1
Host: api.example
User-Agent: curl/7.88.1
Accept: */*
Content-Type: application/x-www-form-urlencoded
X-Api-Key: k
X-Forwarded-For: 203.0.113.9
X-Forwarded-Host: api.example
X-Forwarded-Method: POST
X-Forwarded-Proto: http
X-Forwarded-Uri: /app/x?deny_status=open&b=2
Accept-Encoding: gzip`
)

// Whichever gateway asks, its clients are told apart, and get the limits of their routes.
func TestGateways(t *testing.T) {
	for name, test := range map[string]struct {
		asks    string
		keys    []string
		key, ip string
		claimed bool
	}{
		"Envoy, which tells nothing of the client":  {byEnvoy, nil, "ip:10.0.0.1", "10.0.0.1", false},
		"Envoy with allowed_headers":                {byEnvoyWithHeaders, nil, "k", "203.0.113.9", true},
		"Envoy with allowed_headers, by address":    {byEnvoyWithHeaders, []string{"ip"}, "ip:203.0.113.9", "203.0.113.9", false},
		"Traefik":                                   {byTraefik, nil, "k", "203.0.113.9", true},
		"Traefik, by address":                       {byTraefik, []string{"ip"}, "ip:203.0.113.9", "203.0.113.9", false},
		"Caddy":                                     {byCaddy, nil, "k", "203.0.113.9", true},
		"Caddy, by address":                         {byCaddy, []string{"ip"}, "ip:203.0.113.9", "203.0.113.9", false},
		"a header that says the address of Traefik": {byTraefik, []string{"header:X-Real-Ip"}, "203.0.113.9", "203.0.113.9", false},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(strings.ReplaceAll(test.asks, "\n", "\r\n") + "\r\n\r\n")))
			if err != nil {
				t.Fatal(err)
			}
			r.RemoteAddr = "10.0.0.1:4711"
			c := fronttest.Limited(t, 1)
			cfg := config(c)
			cfg.Identity = identity(t, gate.IdentityConfig{Key: test.keys, TrustedProxies: []string{"10.0.0.1"}})
			h := New(cfg)
			if w := fronttest.Do(h, r); w.Code != 200 {
				t.Fatalf("%d %s", w.Code, w.Body)
			}
			got := c.Asked[0]
			if got.Key != test.key || got.IP.String() != test.ip || got.Route != "POST /app/x" || got.Claimed != test.claimed {
				t.Errorf("%+v", got)
			}
			if w := fronttest.Do(h, r); w.Code != 429 {
				t.Errorf("refused with %d", w.Code)
			}
		})
	}
}
