package httpapi

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/fronttest"
)

type fixedRules struct {
	Limits
	body string
}

func (f fixedRules) LimitsJSON() []byte { return []byte(f.body) }

func TestOnlyThePermissionReadListsCustomers(t *testing.T) {
	const (
		reading = "0123456789abcdef-reading"
		public  = `{"tiers":{"free":{}},"regions":{"eu":{}}}`
		all     = `{"tiers":{"free":{}},"accounts":{"a":{}},"clients":{"b":{}},"domains":{"c":{}},"regions":{"eu":{}},"blocked":[{}],"exempt":[{}]}`
	)
	tokens, err := access.ParseTokens([]byte(reading + " read"))
	if err != nil {
		t.Fatal(err)
	}
	for gate, want := range map[*access.Gate]string{
		nil: public, access.NewGate(access.Ignored, nil): public, access.NewGate(access.Ignored, tokens): all,
	} {
		cfg := config(fronttest.Limited(t, 100))
		cfg.Access, cfg.Limits = gate, fixedRules{body: all}
		r := httptest.NewRequest(http.MethodGet, "/v1/limits", nil)
		r.Header.Set(access.TokenHeader, reading)
		if status, body := fronttest.Answer(fronttest.Do(New(cfg), r)); status != http.StatusOK || body != want {
			t.Errorf("got %d %s, want %s", status, body, want)
		}
	}
}

// Each path wants its right. At /v1/authorize a bearer token is the client's, not the gateway's.
func TestAccess(t *testing.T) {
	const gateway, reading = "0123456789abcdef-gateway", "0123456789abcdef-reading"
	tokens, err := access.ParseTokens([]byte(gateway + "\n" + reading + " read"))
	if err != nil {
		t.Fatal(err)
	}
	cfg := config(fronttest.Limited(t, 100))
	cfg.Access = access.NewGate(access.Accepted, tokens)
	h := New(cfg)
	const bearer = "Authorization: Bearer "
	for _, tt := range []struct {
		path, header string
		certificate  bool
		want         int
	}{
		{"/livez", "", false, 200},
		{"/readyz", "", false, 200},
		{"/v1/limits", "", false, 401},
		{"/v1/limits", access.TokenHeader + ": " + reading, false, 200},
		{"/v1/limits", bearer + reading, false, 200},
		{"/v1/limits", "", true, 200},
		{"/v1/check", access.TokenHeader + ": " + reading, false, 403},
		{"/v1/check", access.TokenHeader + ": " + gateway, false, 200},
		{"/v1/refund", access.TokenHeader + ": " + reading, false, 403},
		{"/v1/reserve", access.TokenHeader + ": " + reading, false, 403},
		{"/v1/settle", access.TokenHeader + ": " + reading, false, 403},
		{"/v1/renew", "", false, 401},
		{"/v1/reserves", access.TokenHeader + ": " + reading, false, 403},
		{"/v1/settles", access.TokenHeader + ": " + reading, false, 403},
		{"/v1/acquire", access.TokenHeader + ": " + reading, false, 403},
		{"/v1/pause", access.TokenHeader + ": " + reading, false, 403},
		{"/v1/authorize", bearer + gateway, false, 401},
		{"/v1/authorize", access.TokenHeader + ": " + gateway, false, 200},
	} {
		method := http.MethodPost
		if tt.path == "/v1/limits" || !strings.HasPrefix(tt.path, "/v1/") {
			method = http.MethodGet
		}
		r := httptest.NewRequest(method, tt.path, strings.NewReader(`{"key":"a"}`))
		r.Header.Set("Content-Type", "application/json")
		if name, value, ok := strings.Cut(tt.header, ": "); ok {
			r.Header.Set(name, value)
		}
		if tt.certificate {
			r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{}}}
		}
		w := fronttest.Do(h, r)
		if w.Code != tt.want || (w.Code == 401) != (w.Header().Get("WWW-Authenticate") != "") {
			t.Errorf("%s with %q, certificate %v: %d %s, want %d", tt.path, tt.header, tt.certificate, w.Code, w.Body, tt.want)
		}
	}
}
