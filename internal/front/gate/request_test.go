package gate

import (
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
)

// An address is one client, however a proxy writes it.
func TestAddressInHeader(t *testing.T) {
	real := IdentityConfig{Key: []string{"header:X-Real-IP"}}
	for value, want := range map[string]string{
		"198.51.100.7":         "198.51.100.7", // without "ip:": the key that callers of /v1/check use
		"::ffff:198.51.100.7":  "198.51.100.7",
		"::FFFF:C633:6407":     "198.51.100.7",
		"64:ff9b::c633:6407":   "198.51.100.7",
		"198.51.100.7:4711":    "198.51.100.7",
		"2001:DB8:0:1::7":      "2001:db8:0:1::",
		"[2001:db8:0:1::8]:80": "2001:db8:0:1::",
		"cust.42":              "cust.42",
		"a:b":                  "a:b",
		"198.51.100":           "198.51.100",
	} {
		req, err := identity(t, real).readRequest(fronttest.From("10.0.0.1:1", "GET", "/x", "X-Real-IP: "+value), ViaAuthorize, "/x")
		if err != nil || req.Key != want {
			t.Errorf("%s: %q, %v; want %q", value, req.Key, err, want)
		}
	}
}

// In other headers, the text may be a name that looks like an address. It gets one spelling,
// but no part is dropped.
func TestKeyLikeAnAddress(t *testing.T) {
	for value, want := range map[string]string{
		"198.51.100.7": "198.51.100.7", "10.0.0.1:8080": "10.0.0.1:8080",
		"1001::5": "1001::5", "1001:0::5": "1001::5", "2001:DB8::7": "2001:db8::7",
	} {
		req, err := identity(t, IdentityConfig{}).readRequest(fronttest.From("10.0.0.1:1", "GET", "/x", "X-API-Key: "+value), ViaAuthorize, "/x")
		if err != nil || req.Key != want {
			t.Errorf("%s: %q, %v; want %q", value, req.Key, err, want)
		}
	}
}

// What a header says is a secret, unless it is an address that a proxy has found, or the operator
// says that it is none.
func TestSecretKeys(t *testing.T) {
	config := IdentityConfig{Key: []string{"header:X-API-Key", "header:X-Tenant:plain", "header:X-Real-IP", "ip"}}
	for line, want := range map[string]bool{
		"X-API-Key: sk_live_1":     true,
		"X-API-Key: 198.51.100.7":  true,
		"X-Tenant: shop":           false,
		"X-Real-IP: 198.51.100.7":  false,
		"X-Real-IP: unix":          true,
		"User-Agent: curl":         false,
		"X-API-Key: " + longSecret: true,
	} {
		req, err := identity(t, config).readRequest(fronttest.From("10.0.0.1:1", "GET", "/x", line), ViaAuthorize, "/x")
		if err != nil || req.Secret != want || req.Key == "" {
			t.Errorf("%.40s: %+v, %v; want %v", line, req.Request, err, want)
		}
	}
}

var longSecret = strings.Repeat("x", limit.MaxKeyBytes+1)

// If a proxy names the client's address in a header, rules by address count it, and entries for
// networks apply. If a client chooses an address as its name, they do not.
func TestAddressToldByAProxy(t *testing.T) {
	for name, test := range map[string]struct {
		header  string
		who     Entrypoint
		trusted []string
		more    string
		ip      string
		claimed bool
	}{
		"a gateway":                  {"X-Real-IP", ViaAuthorize, nil, "", "203.0.113.9", false},
		"Cloudflare":                 {"CF-Connecting-IP", ViaAuthorize, nil, "X-Forwarded-For: 203.0.113.9", "203.0.113.9", false},
		"a trusted proxy":            {"X-Envoy-External-Address", ViaMiddleware, []string{"10.0.0.1"}, "", "203.0.113.9", false},
		"proxies that say otherwise": {"X-Real-IP", ViaAuthorize, []string{"10.0.0.1"}, "X-Forwarded-For: 198.51.100.7", "198.51.100.7", true},
		"a client":                   {"X-Real-IP", ViaMiddleware, []string{"none"}, "", "10.0.0.1", true},
		"a key that is an address":   {"X-API-Key", ViaAuthorize, nil, "", "10.0.0.1", true},
		"a name that ends so":        {"X-Relationship", ViaAuthorize, nil, "", "10.0.0.1", true},
	} {
		id := identity(t, IdentityConfig{Key: []string{"header:" + test.header}, TrustedProxies: test.trusted})
		lines := []string{test.header + ": 203.0.113.9"}
		if test.more != "" {
			lines = append(lines, test.more)
		}
		req, err := id.readRequest(fronttest.From("10.0.0.1:1", "GET", "/x", lines...), test.who, AuthorizePath)
		if err != nil || req.Key != "203.0.113.9" || req.IP.String() != test.ip || req.Claimed != test.claimed {
			t.Errorf("%s: %+v, %v", name, req, err)
		}
	}
}

// The scheme of a credential has many spellings. They must not lead to different keys, each
// with a budget.
func TestCredentialsInOneSpelling(t *testing.T) {
	id := identity(t, IdentityConfig{Key: []string{"header:Authorization"}})
	for value, want := range map[string]string{
		"Bearer x": "Bearer x", "bearer x": "Bearer x", "BEARER   x": "Bearer x", "Bearer  X": "Bearer X",
		"basic dTpw": "Basic dTpw", "bearer": "bearer", "cust_42": "cust_42", "hmac a b": "hmac a b",
	} {
		req, err := id.readRequest(fronttest.From("192.0.2.1:1", "GET", "/x", "Authorization: "+value), ViaMiddleware, "/x")
		if err != nil || req.Key != want {
			t.Errorf("%q: %q, %v; want %q", value, req.Key, err, want)
		}
	}
	long := strings.Repeat("x", 600)
	one, _ := id.readRequest(fronttest.From("192.0.2.1:1", "GET", "/x", "Authorization: Bearer "+long), ViaMiddleware, "/x")
	other, _ := id.readRequest(fronttest.From("192.0.2.1:1", "GET", "/x", "Authorization: bearer "+long), ViaMiddleware, "/x")
	if one.Key != other.Key {
		t.Errorf("%s is not %s", one.Key, other.Key)
	}
}

// A value that is too long for a key, such as a signed token, still identifies its client.
func TestLongKeyIsHashed(t *testing.T) {
	token := "Bearer " + strings.Repeat("x", 800)
	// printf %s "Bearer xxx…" | sha256sum
	const want = "sha256:e48936712293cefbe034b3db5b92e1f5eafc69d5693ef6ef0eba2cf9dc31a15c"
	id := identity(t, IdentityConfig{Key: []string{"header:Authorization"}})
	req, err := id.readRequest(fronttest.From("192.0.2.1:1", "GET", "/x", "Authorization:  "+token+" "), ViaAuthorize, "/x")
	if err != nil || req.Key != want {
		t.Errorf("%q, %v; want %q", req.Key, err, want)
	}
	for n, hashed := range map[int]bool{512: false, 513: true} {
		req, err := id.readRequest(fronttest.From("192.0.2.1:1", "GET", "/x", "Authorization: "+strings.Repeat("k", n)), ViaMiddleware, "/x")
		if err != nil || strings.HasPrefix(req.Key, "sha256:") != hashed || requests.Validate(&req.Request) != nil {
			t.Errorf("%d bytes: %q, %v", n, req.Key, err)
		}
	}
}

// A proxy is trusted however its address is written in the settings.
func TestTrustedProxiesAsWritten(t *testing.T) {
	for _, trusted := range []string{"10.0.0.1", "10.0.0.0/8", " 10.0.0.1/32 ", "::ffff:10.0.0.0/104", "::ffff:10.0.0.1", "64:ff9b::10.0.0.1", "0.0.0.0/0"} {
		id := identity(t, IdentityConfig{TrustedProxies: []string{trusted}})
		for _, peer := range []string{"10.0.0.1:1", "[::ffff:10.0.0.1]:1"} {
			if s := id.clientAddress(fronttest.From(peer, "GET", "/"), ViaMiddleware, "/"); !s.believed {
				t.Errorf("%q does not trust %s", trusted, peer)
			}
		}
		if s := id.clientAddress(fronttest.From("[2001:db8::1]:1", "GET", "/"), ViaMiddleware, "/"); s.believed {
			t.Errorf("%q trusts everybody", trusted)
		}
	}
}

// No header switches off the per-IP backstop, even if it suggests that a proxy has forwarded the request.
func TestClaimed(t *testing.T) {
	const client, proxy = "203.0.113.9:4000", "10.0.0.1:4000"
	key := "X-API-Key: made-up"
	tests := map[string]struct {
		config IdentityConfig
		addr   string
		who    Entrypoint
		path   string
		lines  []string
		want   bool
	}{
		"a client asks by itself":                  {IdentityConfig{}, client, ViaAuthorize, AuthorizePath, nil, true},
		"a client at the middleware":               {IdentityConfig{}, client, ViaMiddleware, "/x", nil, true},
		"turned off":                               {IdentityConfig{AddressLimit: "off"}, client, ViaMiddleware, "/x", nil, false},
		"a Unix socket":                            {IdentityConfig{}, "@", ViaMiddleware, "/x", nil, false},
		"a private proxy":                          {IdentityConfig{}, proxy, ViaAuthorize, AuthorizePath, []string{"X-Forwarded-For: 203.0.113.9"}, true},
		"nginx, as documented":                     {IdentityConfig{}, proxy, ViaAuthorize, AuthorizePath, []string{"X-Original-Method: GET", "X-Original-URI: /x"}, true},
		"Envoy: the path behind ours":              {IdentityConfig{}, proxy, ViaAuthorize, "/x", nil, true},
		"a proxy that only says the scheme":        {IdentityConfig{}, proxy, ViaMiddleware, "/x", []string{"X-Forwarded-Proto: https"}, true},
		"RFC 7239":                                 {IdentityConfig{}, proxy, ViaMiddleware, "/x", []string{"Forwarded: for=203.0.113.9"}, true},
		"a company's proxy":                        {IdentityConfig{}, proxy, ViaMiddleware, "/x", []string{"Via: 1.1 squid"}, true},
		"route headers of its own":                 {IdentityConfig{Route: []string{"X-M X-U"}}, proxy, ViaAuthorize, AuthorizePath, []string{"X-M: GET"}, true},
		"found by trusted proxies":                 {proxied, proxy, ViaAuthorize, AuthorizePath, []string{"X-Forwarded-For: 203.0.113.9"}, true},
		"found, whatever else it says":             {proxied, proxy, ViaMiddleware, "/x", []string{"X-Forwarded-For: 1.1.1.1, 203.0.113.9", "Via: x"}, true},
		"a client among the proxies":               {proxied, proxy, ViaAuthorize, AuthorizePath, []string{"X-Forwarded-For: 10.9.9.9"}, true},
		"a proxy that names nobody":                {proxied, proxy, ViaAuthorize, AuthorizePath, []string{"X-Forwarded-For: "}, true},
		"a proxy that knows nobody":                {proxied, proxy, ViaAuthorize, AuthorizePath, []string{"X-Forwarded-For: unknown"}, true},
		"a trusted proxy that does not say":        {proxied, proxy, ViaAuthorize, AuthorizePath, []string{"X-Forwarded-Uri: /x", "X-Forwarded-Method: GET"}, true},
		"a client that claims to forward":          {proxied, client, ViaMiddleware, "/x", []string{"X-Forwarded-For: 1.1.1.1"}, true},
		"a gateway that is not listed":             {proxied, client, ViaAuthorize, AuthorizePath, []string{"X-Forwarded-For: 1.1.1.1"}, true},
		"an address in a header that no one lists": {IdentityConfig{Key: []string{"header:CF-Connecting-IP"}}, client, ViaMiddleware, "/x", []string{"CF-Connecting-IP: 203.0.113.9"}, true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := fronttest.From(test.addr, "GET", test.path, append(test.lines, key)...)
			req, err := identity(t, test.config).readRequest(r, test.who, test.path)
			if err != nil || req.Claimed != test.want || req.Key == "" {
				t.Errorf("%+v, %v; want %v", req, err, test.want)
			}
			r.Header.Set("X-Api-Key", "198.51.100.7") // a client can make it up as easily
			if req, err := identity(t, test.config).readRequest(r, test.who, test.path); err != nil || req.Claimed != test.want {
				t.Errorf("with an address for a key: %+v, %v; want %v", req, err, test.want)
			}
			r.Header.Del("X-Api-Key")
			if req, _ := identity(t, IdentityConfig{Key: []string{"ip"}}).readRequest(r, test.who, test.path); req.Claimed {
				t.Errorf("nobody claims to be %s", req.Key)
			}
		})
	}
}
