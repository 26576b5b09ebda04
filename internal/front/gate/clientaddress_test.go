package gate

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/realclientip/realclientip-go"
	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/front/fronttest"
)

func behindHeader(name string) IdentityConfig {
	return IdentityConfig{TrustedProxies: []string{"private"}, ClientIPHeader: name}
}

func behindProxies(count int) IdentityConfig {
	return IdentityConfig{TrustedProxies: []string{"private"}, ProxyCount: count}
}

func TestTheClientAddressFollowsTheProxySettings(t *testing.T) {
	const balancer, edge = "10.0.0.5:1", "X-Forwarded-For: 192.0.2.1"
	cloudflare := behindHeader(" cf-connecting-ip ")
	cloudFront := behindHeader("CloudFront-Viewer-Address")
	for _, test := range []struct {
		config  IdentityConfig
		peer    string
		headers []string
		want    string
	}{
		{cloudflare, balancer, []string{edge, "CF-Connecting-IP: 198.51.100.7"}, "198.51.100.7"},
		{cloudflare, balancer, []string{"CF-Connecting-IP:  [::FFFF:198.51.100.7]:80 "}, "198.51.100.7"},
		{cloudflare, balancer, []string{"CF-Connecting-IP: 2001:db8::1:443"}, "2001:db8::1:443"},
		{cloudflare, balancer, []string{"CF-Connecting-IP: 203.0.113.9", "CF-Connecting-IP: 198.51.100.7"}, "198.51.100.7"},
		{cloudflare, balancer, []string{"CF-Connecting-IP: 203.0.113.9, 198.51.100.7,"}, "198.51.100.7"},
		{cloudflare, balancer, []string{edge, "CF-Connecting-IP: 203.0.113.9, unknown"}, "192.0.2.1"},
		{cloudflare, balancer, []string{edge}, "192.0.2.1"},
		{cloudflare, balancer, nil, "10.0.0.5"},
		{cloudflare, "192.0.2.9:1", []string{edge, "CF-Connecting-IP: 198.51.100.7"}, "192.0.2.9"},
		{cloudFront, balancer, []string{"CloudFront-Viewer-Address: 198.51.100.7:46532"}, "198.51.100.7"},
		{cloudFront, balancer, []string{"CloudFront-Viewer-Address: 2001:db8::1:443"}, "2001:db8::1"},
		{cloudFront, balancer, []string{"CloudFront-Viewer-Address: 2001:db8:1:2:3:4:5:6:46532"}, "2001:db8:1:2:3:4:5:6"},
		{cloudFront, balancer, []string{"CloudFront-Viewer-Address: [2001:db8::1]:443"}, "2001:db8::1"},
		{cloudFront, balancer, []string{"CloudFront-Viewer-Address: 2001:db8::1"}, "2001:db8::1"},
		{behindProxies(2), balancer, []string{"X-Forwarded-For: 203.0.113.9, 198.51.100.7:80,,", edge}, "198.51.100.7"},
		{behindProxies(1), balancer, []string{"X-Forwarded-For: 203.0.113.9, 10.1.1.1"}, "10.1.1.1"},
		{behindProxies(2), balancer, []string{edge}, "192.0.2.1"},
		{behindProxies(2), "192.0.2.9:1", []string{"X-Forwarded-For: 198.51.100.7", edge}, "192.0.2.9"},
		{behindProxies(0), "[::6]:1", []string{"X-Forwarded-For: 192.0.2.1, 100.64.0.1, fd00::1, 172.16.0.1"}, "192.0.2.1"},
		{behindProxies(0), "@", []string{edge}, "invalid IP"},
		{IdentityConfig{TrustedProxies: []string{" Private", "10.0.0.0/8"}}, "192.168.0.1:1", []string{edge}, "192.0.2.1"},
	} {
		id := identity(t, test.config)
		for _, via := range []Entrypoint{ViaAuthorize, ViaMiddleware, ViaEdge} {
			got := id.clientAddress(fronttest.From(test.peer, "GET", "/", test.headers...), via, AuthorizePath)
			if got.addr.String() != test.want {
				t.Errorf("%+v, entry point %d: got %v", test, via, got.addr)
			}
		}
	}
}

func TestAnAddressFromTheNamedHeaderIsTheClientsOwn(t *testing.T) {
	id := identity(t, behindHeader("X-Real-IP"))
	r := fronttest.From("10.0.0.5:1", "GET", "/", "X-Real-IP: 192.168.1.1", "X-API-Key: a")
	req, err := id.readRequest(r, ViaAuthorize, AuthorizePath)
	if err != nil || !req.Claimed || req.viaUnknownProxy || req.sharing != notShared {
		t.Errorf("got %+v, %v; want a request to which the backstop applies, without a warning", req, err)
	}
}

func TestAKeyFromCloudFrontHasNoPort(t *testing.T) {
	id := identity(t, IdentityConfig{Key: []string{"header:CloudFront-Viewer-Address"}})
	r := fronttest.From("10.0.0.5:1", "GET", "/", "CloudFront-Viewer-Address: 2001:db8::1:46532")
	if req, err := id.readRequest(r, ViaAuthorize, AuthorizePath); err != nil || req.Key != "2001:db8::" {
		t.Errorf("got the key %q, %v", req.Key, err)
	}
}

func TestInvalidProxySettings(t *testing.T) {
	both := behindHeader("X-Real-IP")
	both.ProxyCount = 1
	for want, config := range map[string]IdentityConfig{
		"identity.proxy_count: cannot be combined with identity.client_ip_header": both,
		"identity.proxy_count: is -1":                                        behindProxies(-1),
		"identity.client_ip_header: X-Forwarded-For is a list":               behindHeader("x-forwarded-for"),
		`identity.client_ip_header: "a b" is not a valid header name`:        behindHeader("a b"),
		"identity.client_ip_header: applies only to requests from a trusted": {TrustedProxies: []string{"none"}, ClientIPHeader: "X-Real-IP"},
		"but identity.trusted_proxies is none":                               {TrustedProxies: []string{" None"}, ProxyCount: 1},
		"identity.trusted_proxies[1]: none cannot be combined":               {TrustedProxies: []string{"private", "none"}},
	} {
		if _, err := NewIdentity(config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestLawProxyCountAgreesWithRealClientIP(t *testing.T) {
	entry := rapid.SampledFrom([]string{"192.0.2.1", " 10.0.0.1 ", "198.51.100.7:80", "[2001:DB8::1]:80", "::ffff:192.0.2.2", "unknown"})
	rapid.Check(t, func(t *rapid.T) {
		h := http.Header{}
		for _, line := range rapid.SliceOf(rapid.SliceOfN(entry, 1, 3)).Draw(t, "lines") {
			h.Add(forwardedFor, strings.Join(line, ","))
		}
		count := rapid.IntRange(1, 5).Draw(t, "count")
		model := realclientip.Must(realclientip.NewRightmostTrustedCountStrategy(forwardedFor, count))
		want, _ := netip.ParseAddr(model.ClientIP(h, ""))
		if got, _ := (addressSource{header: forwardedFor, position: count}).read(h); got != want {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

// Nothing that a client sends can change the address that CloudFront appends.
func FuzzAddressHeader(f *testing.F) {
	f.Add("203.0.113.9", []byte{198, 51, 100, 7}, uint16(443))
	f.Add(",[::1]:,:", netip.MustParseAddr("2001:db8::").AsSlice(), uint16(46532))
	source := addressSource{header: "Cloudfront-Viewer-Address", position: 1}
	f.Fuzz(func(t *testing.T, forged string, bytes []byte, port uint16) {
		source.read(http.Header{source.header: {forged}}) // must not panic
		client, ok := netip.AddrFromSlice(bytes)
		if !ok {
			return
		}
		want, _ := parseHeaderAddress("X-Real-Ip", client.String())
		line := fmt.Sprintf("%s,%s:%d", forged, client, port)
		if got, _ := source.read(http.Header{source.header: {forged, line}}); got != want {
			t.Errorf("%q: got %v, want %v", line, got, want)
		}
	})
}

func TestPrivateProxiesAreTrustedByDefaultOnlyWithTheAddress(t *testing.T) {
	const proxy, visitor = "10.0.0.5", "198.51.100.7"
	forwarded := []string{"X-Forwarded-For: 203.0.113.9, " + visitor}
	for name, test := range map[string]struct {
		config     IdentityConfig
		peer       string
		headers    []string
		want       string
		unverified bool
		believed   bool // by the middleware
	}{
		"the default":               {peer: proxy, headers: forwarded, want: visitor, unverified: true},
		"a public peer":             {peer: "192.0.2.1", headers: forwarded, want: "192.0.2.1"},
		"a private client":          {peer: proxy, want: proxy},
		"the proxy's own address":   {peer: proxy, headers: []string{"X-Forwarded-For: " + proxy + ", 10.9.9.9"}, want: proxy, unverified: true},
		"client_ip_header":          {config: IdentityConfig{ClientIPHeader: "X-Real-IP"}, peer: proxy, headers: []string{"X-Real-IP: " + visitor}, want: visitor, unverified: true},
		"proxy_count":               {config: IdentityConfig{ProxyCount: 2}, peer: proxy, headers: forwarded, want: "203.0.113.9", unverified: true},
		"a key in an address field": {config: IdentityConfig{Key: []string{"header:X-Real-IP"}}, peer: proxy, headers: []string{"X-Real-IP: " + visitor}, want: visitor, unverified: true},
		"private, written out":      {config: behindProxies(0), peer: proxy, headers: forwarded, want: visitor, believed: true},
		"none":                      {config: IdentityConfig{TrustedProxies: []string{"none"}}, peer: proxy, headers: forwarded, want: proxy},
	} {
		test.config.Tier = "X-Tier"
		test.config.Route = defaultRouteHeaders()
		headers := append([]string{"X-Tier: gold", "X-Forwarded-Method: GET", "X-Forwarded-Uri: /cheap"}, test.headers...)
		for via, believed := range map[Entrypoint]bool{ViaAuthorize: true, ViaMiddleware: test.believed, ViaEdge: false} {
			req, err := identity(t, test.config).readRequest(fronttest.From(test.peer+":1", "GET", "/", headers...), via, "/")
			if err != nil || req.IP.String() != test.want || req.UnverifiedIP != test.unverified {
				t.Errorf("%s, entry point %d: got %v, unverified %t, %v", name, via, req.IP, req.UnverifiedIP, err)
			}
			if req.believed != believed || (req.Tier == "gold") != believed || (req.Route == "GET /cheap") != believed {
				t.Errorf("%s, entry point %d: got the tier %q and the route %q", name, via, req.Tier, req.Route)
			}
		}
	}
}
