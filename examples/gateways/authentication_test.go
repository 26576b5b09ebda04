package gateways

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

func tempFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// login returns an edit that makes a gateway ask for the password of the user ann.
func (g *gateway) login(t *testing.T) [2]string {
	const user = "ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=" // the password is "secret"
	before := func(text, added string) [2]string { return [2]string{text, added + "\n" + text} }
	switch g.name {
	case "nginx":
		return before("set $when_gone open", "satisfy any; deny all; auth_basic api; auth_basic_user_file "+tempFile(t, user)+";")
	case "caddy":
		return before("# Put authentication", "basicauth {\nann "+bcryptOfSecret+"\n}")
	case "caddy-module":
		return before("# Put authentication", "basic_auth {\nann "+bcryptOfSecret+"\n}")
	case "spring", "servlet":
		return before("ringlimit:", "test.login: "+annsPassword)
	case "apache2":
		return before("LuaScope", `LoadModule authn_core_module /usr/lib/apache2/modules/mod_authn_core.so
LoadModule authn_file_module /usr/lib/apache2/modules/mod_authn_file.so
LoadModule authz_user_module /usr/lib/apache2/modules/mod_authz_user.so
LoadModule auth_basic_module /usr/lib/apache2/modules/mod_auth_basic.so
<Location />
AuthType Basic
AuthName api
AuthUserFile `+tempFile(t, user)+`
Require valid-user
</Location>`)
	case "traefik":
		return [2]string{"[clear] # add", "[clear, login]\n" + `    login: {basicAuth: {users: ["` + user + `"]}} # add`}
	case "envoy":
		const filter = "type.googleapis.com/envoy.extensions.filters.http.basic_auth.v3.BasicAuth"
		return before("# Put authentication", `- {name: login, typed_config: {"@type": `+filter+`, users: {inline_string: "`+user+`"}}}`)
	default: // HAProxy
		return before("# Put authentication", `http-request auth unless { req.hdr(authorization) -m str "`+annsPassword+`" }`)
	}
}

const (
	annsPassword   = "Basic YW5uOnNlY3JldA=="
	bcryptOfSecret = "$2b$04$JYbMRbVLuMWWtx.kvsqF2ukoO0/8Cxq/2yMcwwUaHD2IOP.1WUv7."
)

// The limit and a gateway's own authentication do not switch each other off, even when the gateway fails open.
func TestAuthenticationStillApplies(t *testing.T) {
	needReal(t)
	l := newLand(t)
	n := newNodes(t, l, "--deadline", "400ms")
	app := l.serve(t, &http.Server{Handler: http.HandlerFunc(application)})
	eachGateway(t, func(t *testing.T, g *gateway) {
		g.adds = g.login(t)
		c := l.client(t)
		expect := func(url string, want int, lines ...string) {
			t.Helper()
			if a := c.get(t, url, lines...); a.status != want {
				t.Errorf("%v, want %d", a, want)
			}
		}
		r := g.start(t, l, open, app, n.addresses(g)...)
		expect(r.url, 401)
		expect(r.url+"/strict", 200, "Authorization: "+annsPassword)
		expect(r.url+"/strict", 429, "Authorization: "+annsPassword)

		unused := l.host(t)
		r = g.start(t, l, open, app, unused+":7700", unused+":7710", unused+":7720")
		expect(r.url, 401)
		expect(r.url, 200, "Authorization: "+annsPassword)
	})
}

func TestNginxTakesThePlanFromAuthentication(t *testing.T) {
	eachOf(t, all()[:1], func(t *testing.T, g *gateway) {
		l := newLand(t)
		n := newNodes(t, l, "--deadline", "400ms")
		service := l.serve(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.Header.Get("X-API-Key") {
			case "paying":
				w.Header().Set("X-Plan", "gold")
				w.Header().Set("X-Auth-User", "ann")
			case "free":
			case "suspended":
				w.WriteHeader(http.StatusForbidden)
			default:
				w.WriteHeader(http.StatusUnauthorized)
			}
		})})
		app := l.serve(t, &http.Server{Handler: http.HandlerFunc(application)})
		included := strings.Replace(readText(t, "nginx/authenticate.conf"), "127.0.0.1:9000", service, 1)
		g.adds = [2]string{"# include /etc/nginx/authenticate.conf;", included}
		r := g.start(t, l, open, app, n.addresses(g)...)
		seen := l.client(t).get(t, r.url+"/echo/headers", "X-API-Key: paying", "X-Auth-User: forged", "X-Plan: forged", "X-Org-Id: forged").body
		if strings.Contains(seen, "forged") || !strings.Contains(seen, "X-Auth-User: ann") || !strings.Contains(seen, "X-Plan: gold") {
			t.Errorf("the application must get the verified identity, and got:\n%s", seen)
		}
		for _, test := range []struct {
			key            string
			within, beyond int // the status within and beyond the default tier's limit
		}{
			{"stranger", 401, 401},
			{"suspended", 403, 403},
			{"free", 200, 429},
			{"paying", 200, 200},
		} {
			c := l.client(t)
			for i := range limited + 1 {
				want := test.within
				if i == limited {
					want = test.beyond
				}
				if a := c.get(t, r.url, "X-API-Key: "+test.key, "X-Tier: gold", "X-Plan: gold"); a.status != want {
					t.Errorf("request %d of %s: %v, want %d", i+1, test.key, a, want)
				}
			}
		}
	})
}

func TestNginxLimitsAddressesBeforeAuthentication(t *testing.T) {
	eachOf(t, all()[:1], func(t *testing.T, g *gateway) {
		const allowed = 10 // nginx allows one request more than the burst
		l := newLand(t)
		var lookups atomic.Int64
		service := l.serve(t, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			lookups.Add(1)
			if r.Header.Get("X-API-Key") != "valid" {
				w.WriteHeader(http.StatusUnauthorized)
			}
		})})
		app := l.serve(t, &http.Server{Handler: http.HandlerFunc(application)})
		included := strings.NewReplacer(
			"127.0.0.1:9000", service,
			"burst=200", fmt.Sprint("burst=", allowed-1),
			"# set_real_ip_from 10.0.0.9", "set_real_ip_from "+l.proxy,
			"# real_ip_", "real_ip_",
		).Replace(readText(t, "nginx/authenticate.conf"))
		g.adds = [2]string{"# include /etc/nginx/authenticate.conf;", included}
		g.edits = append(g.edits, "rate=200r/s", "rate=1r/m")
		unused := l.host(t) // the limit needs no node
		r := g.start(t, l, open, app, unused+":7700", unused+":7710", unused+":7720")
		expect := func(c *client, times, want int, key, forwardedFor string) {
			t.Helper()
			for i := range times {
				if a := c.get(t, r.url, "X-API-Key: "+key, "X-Forwarded-For: "+forwardedFor); a.status != want {
					t.Fatalf("request %d with the key %s: %v, want %d", i+1, key, a, want)
				}
			}
		}

		// A client can neither escape the limit nor use up that of another address.
		stranger := l.client(t)
		lookups.Store(0)
		expect(stranger, allowed, 401, "revoked", "192.0.2.1")
		expect(stranger, allowed, 429, "guessed", "192.0.2.2")
		if n := lookups.Load(); n != allowed {
			t.Errorf("%d requests reached the authentication service, want %d", n, allowed)
		}

		// Each client behind a proxy has its own limit, and a valid request counts once.
		proxy := clientAt(t, l.proxy)
		expect(proxy, allowed, 200, "valid", "192.0.2.1")
		expect(proxy, 1, 429, "valid", "192.0.2.2, 192.0.2.1")
		expect(proxy, allowed, 200, "valid", "192.0.2.2")
	})
}
