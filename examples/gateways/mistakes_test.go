package gateways

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"testing"
)

const (
	token      = "valid-0123456789abcdef"
	nodesName  = "ringlimit.internal"
	trustsHere = "identity: {trusted_proxies: [127.0.0.1]}"
)

// instance is a running gateway that reaches its nodes through a switchboard.
type instance struct {
	*gateway
	running
	whenGone string
}

func (i instance) String() string { return i.name + ", " + i.whenGone }

// mistakeTest changes what running gateways are connected to. They all see each change at the same time.
type mistakeTest struct {
	land        *land
	switchboard *switchboard
	app         string
	tokens      string // the setting that makes a node accept the gateways' token

	// Apache does not fail open for a client that it has just denied, so there are two.
	denied, innocent *client
}

func newMistakeTest(t *testing.T) *mistakeTest {
	needReal(t)
	t.Parallel()
	l := newLand(t)
	return &mistakeTest{
		land: l, switchboard: newSwitchboard(t, l), app: l.serve(t, &http.Server{Handler: http.HandlerFunc(application)}),
		tokens: "token_file: " + tempFile(t, token+" check"), denied: l.client(t), innocent: l.client(t),
	}
}

func (m *mistakeTest) node(t *testing.T, settings ...string) *loneNode {
	return newLoneNode(t, m.land, m.land.host(t), nil, settings...)
}

// start runs all installed gateways with the token and the edits.
func (m *mistakeTest) start(t *testing.T, whenGone string, edits ...string) (started []instance) {
	for _, g := range all() {
		if g.missing() != nil {
			continue // TestClients reports it
		}
		g.edits = append([]string{`"TOKEN"`, `"` + token + `"`, "# token_file /etc/caddy/token", "token_file " + tempFile(t, token)}, edits...)
		r := g.start(t, m.land, whenGone, m.app, m.switchboard.addresses(cmp.Or(g.port, httpPort))...)
		started = append(started, instance{&g, r, whenGone})
	}
	return started
}

// connect waits until the node decides the gateways' requests.
func (m *mistakeTest) connect(t *testing.T, n *loneNode, gateways []instance, lines ...string) {
	t.Helper()
	m.switchboard.to(n.at)
	for _, g := range gateways {
		eventually(t, func(ctx context.Context) error {
			a, err := m.denied.do(ctx, "GET", g.url+"/strict", nil, lines...)
			if err != nil || a.status != 429 {
				return fmt.Errorf("%v: got %v, want 429: %w", g, a, err)
			}
			return nil
		})
	}
}

// These return the statuses with which a gateway that fails open may answer after a mistake.
func likeAnOutage(instance) []int { return []int{200} }
func denied(instance) []int       { return []int{503} }

func atAdminPort(g instance) []int {
	switch g.name {
	case "caddy", "haproxy", "traefik", "envoy":
		return []int{503, 200} // an outage begins when their health checks fail
	}
	if g.port != "" {
		return likeAnOutage(g)
	}
	return denied(g)
}

// failOpenOrClosed checks how the gateways answer while no node decides their requests.
func (m *mistakeTest) failOpenOrClosed(t *testing.T, gateways []instance, ifOpen func(instance) []int) {
	t.Helper()
	for _, g := range gateways {
		want := []int{503}
		if g.whenGone == open {
			want = ifOpen(g)
		}
		m.innocent.get(t, g.url) // may fail on a connection that the switchboard has just closed
		a := m.innocent.get(t, g.url)
		if !slices.Contains(want, a.status) {
			t.Errorf("%v: %v, want one of %v", g, a, want)
		} else if a.status == 200 {
			forgedIdentity(t, m.innocent, g.running)
		}
	}
}

func askingByHTTP(gateways []instance) []instance {
	return slices.DeleteFunc(slices.Clone(gateways), func(g instance) bool { return g.port != "" })
}

// No mistake looks like a used-up quota, and ringlimit status shows each one.
func TestMistakes(t *testing.T) {
	m := newMistakeTest(t)
	right := m.node(t, m.tokens, trustsHere)
	otherToken := m.node(t, "token_file: "+tempFile(t, "other-"+token), trustsHere)
	readOnly := m.node(t, "token_file: "+tempFile(t, token+" read"), trustsHere)
	untrusting := m.node(t, m.tokens, "identity: {trusted_proxies: [none]}")
	otherKey := m.node(t, m.tokens, `identity: {trusted_proxies: [127.0.0.1], key: ["header:X-Auth-User"]}`)
	secure := m.tlsNode(t, nodesName)
	m.switchboard.to(right.at)
	right.shows(t, "serving")
	gateways := append(m.start(t, open), m.start(t, closed)...)

	t.Run("clients cannot spoil the token", func(t *testing.T) {
		m.connect(t, right, gateways)
		for _, g := range gateways {
			for _, line := range []string{"Ringlimit-Token: forged", "Connection: close, Ringlimit-Token"} {
				if a := m.denied.get(t, g.url+"/strict", line); a.status != 429 {
					t.Errorf("%v with %q: %v, want 429", g, line, a)
				}
			}
		}
	})

	t.Run("clients cannot hide their key from Caddy's check", func(t *testing.T) {
		caddies := slices.DeleteFunc(slices.Clone(gateways), func(g instance) bool { return g.name != "caddy" })
		m.connect(t, right, caddies, "X-API-Key: hidden")
		for _, g := range caddies {
			if a := m.innocent.get(t, g.url+"/strict", "X-API-Key: hidden", "Connection: X-API-Key"); a.status != 429 {
				t.Errorf("%v: %v, want 429", g, a)
			}
		}
	})

	otherPath := m.land.serve(t, &http.Server{Handler: &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host, r.Out.URL.Path = "http", right.at(httpPort), strings.TrimPrefix(r.In.URL.Path, "/v1")
		r.Out.Header["X-Forwarded-For"] = r.In.Header["X-Forwarded-For"]
	}}})
	nextPort := map[string]string{httpPort: grpcPort, grpcPort: spoePort, spoePort: httpPort}
	for _, test := range []struct {
		name     string
		gateways []instance
		target   func(port string) string
		ifOpen   func(instance) []int
		node     *loneNode
		shows    string
	}{
		{"plain text to TLS", gateways, secure.at, likeAnOutage, secure.loneNode, "plain text to a TLS port"},
		{"another protocol's port", gateways, func(port string) string { return right.at(nextPort[port]) }, likeAnOutage, right, "wrong port"},
		{"admin port", gateways, func(string) string { return readOnly.at(adminPort) }, atAdminPort, readOnly, "wrong port"},
		{"wrong path", askingByHTTP(gateways), func(string) string { return otherPath }, denied, right, "wrong path"},
		// These come last, because the Caddy module remembers a node's refusal until it has tried that node again.
		{"wrong token", gateways, otherToken.at, denied, otherToken, "wrong token"},
		{"token without permission", gateways, readOnly.at, denied, readOnly, "wrong token"},
	} {
		t.Run(test.name, func(t *testing.T) {
			m.connect(t, right, test.gateways)
			m.switchboard.to(test.target)
			m.failOpenOrClosed(t, test.gateways, test.ifOpen)
			test.node.shows(t, test.shows)
		})
	}

	t.Run("untrusted proxy", func(t *testing.T) {
		gateways := askingByHTTP(gateways) // the others tell ringlimit the client's address themselves
		m.connect(t, untrusting, gateways, "X-API-Key: a")
		m.denied.get(t, gateways[0].url+"/strict")
		m.allGet400(t, gateways)
		untrusting.shows(t, "identity.trusted_proxies")
	})
	t.Run("wrong key header", func(t *testing.T) {
		m.switchboard.to(otherKey.at)
		m.allGet400(t, slices.DeleteFunc(gateways, func(g instance) bool { return g.port == grpcPort })) // the module has its own settings
		otherKey.shows(t, "without a key")
	})
}

// allGet400 waits until each gateway answers a client with 400, and allows no 429 until then.
func (m *mistakeTest) allGet400(t *testing.T, gateways []instance) {
	t.Helper()
	for _, g := range gateways {
		eventually(t, func(context.Context) error {
			a := m.innocent.get(t, g.url+"/strict")
			if a.status == 429 {
				t.Errorf("%v: %v", g, a)
			} else if a.status != 400 {
				return fmt.Errorf("%v: got %v, want 400", g, a)
			}
			return nil
		})
	}
}

type tlsNode struct {
	*loneNode
	*certificate
}

// tlsNode starts a node with a certificate for the name. With the right name, it is also valid for the switchboard.
func (m *mistakeTest) tlsNode(t *testing.T, name string) tlsNode {
	hosts := []string{m.land.host(t)}
	if name == nodesName {
		hosts = append(hosts, m.switchboard.hosts[:]...) // the Caddy module verifies the address
	}
	cert := newCertificate(t, name, hosts...)
	return tlsNode{newLoneNode(t, m.land, hosts[0], cert, m.tokens, trustsHere), cert}
}

// The lines marked TLS make each gateway use TLS, and verify both the CA and the name.
func TestTLS(t *testing.T) {
	m := newMistakeTest(t)
	right, otherCA, otherName := m.tlsNode(t, nodesName), m.tlsNode(t, nodesName), m.tlsNode(t, "other.internal")
	plain := m.node(t, m.tokens, trustsHere)
	trusted := tempFile(t, readText(t, right.file)+readText(t, otherName.file))
	edits := []string{"# TLS: ", "", "-- TLS: ", "", "http://ringlimit/", "https://ringlimit/", "http://ringlimit_all", "https://ringlimit_all"}
	for _, port := range []string{"7700", "7710", "7720"} {
		edits = append(edits, "url: http://127.0.0.1:"+port, "url: https://127.0.0.1:"+port)
	}
	for _, program := range []string{"nginx", "caddy", "haproxy", "apache2", "traefik", "envoy", "ringlimit"} {
		edits = append(edits, "/etc/"+program+"/ringlimit-ca.crt", trusted)
	}
	m.switchboard.to(right.at)
	right.shows(t, "serving")
	gateways := m.start(t, closed, edits...)
	rejected := []string{"TLS handshakes failed", "hung up right after the TLS handshake"}
	if *javaClassPath != "" {
		rejected = rejected[:1] // Java verifies the certificate during the handshake
	}

	for _, test := range []struct {
		name  string
		node  *loneNode
		shows []string
	}{
		{"node without TLS", plain, []string{"TLS on a port without TLS"}},
		{"another CA", otherCA.loneNode, rejected},
		{"another name", otherName.loneNode, rejected},
	} {
		t.Run(test.name, func(t *testing.T) {
			m.connect(t, right.loneNode, gateways)
			m.switchboard.to(test.node.at)
			m.failOpenOrClosed(t, gateways, likeAnOutage)
			for _, text := range test.shows {
				test.node.shows(t, text)
			}
		})
	}
}
