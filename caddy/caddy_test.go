package caddylimit

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig"
	_ "github.com/caddyserver/caddy/v2/modules/standard"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules/rulestest"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/rules"
)

// site is the Caddy of this process, with a folder and a port.
type site struct {
	*testing.T
	dir, address string
}

func newSite(t *testing.T) *site {
	s := &site{T: t, dir: t.TempDir(), address: servertest.FreeAddress(t)}
	t.Cleanup(func() { caddy.Stop() })
	return s
}

func (s *site) write(name, text string) string {
	name = filepath.Join(s.dir, name)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		s.Fatal(err)
	}
	return name
}

// embedded returns the global option for a node with that limit an hour.
func (s *site) embedded(limit int, more string) string {
	file := s.write("rules.yaml", fmt.Sprintf(`tiers:
  default: [{name: all, algorithm: sliding_window_log, limit: %d, window: 1h}, {name: shut, route_pattern: /api/shut, algorithm: fixed_window, limit: 0, window: 1h}]
  gold: [{name: gold, algorithm: sliding_window_log, limit: 1000, window: 1h}]`, limit))
	return "ringlimit {\nname caddy-1\npeer 127.0.0.1:0\ngossip 127.0.0.1:0\ndeadline 10s\nrules " + file + "\n" + more + "\n}"
}

// load loads or reloads a Caddyfile with those global options and directives.
func (s *site) load(global, directives string) error {
	text := fmt.Sprintf("{\nadmin off\npersist_config off\nauto_https off\ndefault_bind 127.0.0.1\nstorage file_system %s\nlog {\nlevel error\n}\n%s\n}\nhttp://%s {\n%s\nrespond ok\n}\n",
		s.dir, global, s.address, directives)
	config, _, err := caddyconfig.GetAdapter("caddyfile").Adapt([]byte(text), nil)
	if err != nil {
		return err
	}
	return caddy.Load(config, true)
}

func (s *site) mustLoad(global, directives string) {
	s.Helper()
	if err := s.load(global, directives); err != nil {
		s.Fatal(err)
	}
}

// get returns the status of the response to a request with headers, as names and values; 0: there is none.
func get(url string, headers ...string) int {
	r, _ := http.NewRequest("GET", url, nil)
	r.Close = true
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return response.StatusCode
}

func (s *site) expect(status int, path string, headers ...string) {
	s.Helper()
	got := get("http://"+s.address+path, headers...)
	if got == 0 { // after a reload Caddy may reset a connection that its old listener has not accepted yet
		got = get("http://"+s.address+path, headers...)
	}
	if got != status {
		s.Errorf("%s %q: %d, want %d", path, headers, got, status)
	}
}

func TestTheNodeOutlivesReloads(t *testing.T) {
	s, admin := newSite(t), servertest.FreeAddress(t)
	s.mustLoad(s.embedded(1, "admin "+admin), "ringlimit")
	s.expect(200, "/")
	s.expect(429, "/")
	s.mustLoad(s.embedded(1, "admin "+admin), "ringlimit\nheader X-Version 2")
	s.expect(429, "/")

	s.mustLoad(s.embedded(2, "admin "+admin), "ringlimit")
	s.expect(200, "/")
	s.expect(429, "/")

	for want, global := range map[string]func() string{
		"restart Caddy":    func() string { return s.embedded(9, "cluster other") },
		"default[0].limit": func() string { return s.embedded(-1, "admin "+admin) },
	} {
		if err := s.load(global(), "ringlimit"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
		s.expect(429, "/")
	}
	for range 8 { // Caddy starts its apps in any order
		if err := s.load(s.embedded(9, "admin "+admin), "ringlimit\nrespond ok\n}\nhttp://"+admin+" {"); err == nil {
			t.Fatal("a site at a port that is in use was loaded")
		}
		s.expect(429, "/")
	}
	if status := get("http://" + admin + "/v1/status"); status != 200 {
		t.Errorf("the admin API says %d", status)
	}

	s.mustLoad("", "")
	if _, there := nodes.References(appName); there || get("http://"+admin+"/v1/status") != 0 {
		t.Error("the node runs on without a configuration")
	}
}

func TestReloadsUnderLoadAdmitExactly(t *testing.T) {
	const limit = 300
	s := newSite(t)
	global := s.embedded(limit, "")
	s.mustLoad(global, "ringlimit")
	var admitted, refused atomic.Int64
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			for range limit / 2 {
				switch status := get("http://" + s.address); status {
				case 200:
					admitted.Add(1)
				case 429:
					refused.Add(1)
				case 0: // Caddy may reset a connection that its old listener has not accepted yet
				default:
					t.Errorf("status %d", status)
				}
			}
		})
	}
	for i := range 10 {
		s.mustLoad(global, fmt.Sprint("ringlimit\nheader X-Version ", i))
	}
	clients.Wait()
	if admitted.Load() != limit || refused.Load() < limit-4*10 {
		t.Errorf("%d admitted and %d refused, want %d each", admitted.Load(), refused.Load(), limit)
	}
}

func TestWhoIsAsking(t *testing.T) {
	s := newSite(t)
	global := s.embedded(1, "") + "\nservers {\ntrusted_proxies static 127.0.0.1/32\ntrusted_proxies_strict\n}"
	s.mustLoad(global, "uri strip_prefix /api\nringlimit {\nuser {query.user}\ntier {query.tier}\n}")
	s.expect(429, "/api/shut")
	s.expect(200, "/?user=a")
	s.expect(429, "/?user=a")
	s.expect(200, "/?user=a&tier=gold")
	s.expect(200, "/", "X-Forwarded-For", "192.0.2.1")
	s.expect(429, "/", "X-Forwarded-For", "203.0.113.9, 192.0.2.1", "X-API-Key", "made up", "X-Tier", "gold")
	s.expect(200, "/", "X-Forwarded-For", "192.0.2.2")
	for i := range 10 {
		s.expect(200, fmt.Sprint("/?user=", i), "X-Forwarded-For", "192.0.2.3")
	}
	s.expect(429, "/?user=10", "X-Forwarded-For", "192.0.2.3")
}

func TestForwardedForIsReadFromTheRight(t *testing.T) {
	for name, servers := range map[string]string{
		"by default":           "",
		"with Caddy's ranges":  "\nservers {\ntrusted_proxies static 127.0.0.1/32 10.0.0.0/8\n}",
		"with a second header": "\nservers {\ntrusted_proxies static private_ranges\nclient_ip_headers X-Real-IP X-Forwarded-For\n}",
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.mustLoad(s.embedded(1, "")+servers, "ringlimit")
			s.expect(200, "/", "X-Forwarded-For", "203.0.113.1, 192.0.2.1")
			s.expect(429, "/", "X-Forwarded-For", "203.0.113.2, 192.0.2.1")
			s.expect(429, "/", "X-Forwarded-For", "203.0.113.3, 192.0.2.1, 10.0.0.9")
			s.expect(200, "/", "X-Forwarded-For", "203.0.113.1, 192.0.2.2, 10.0.0.9")
		})
	}
}

func TestCaddysRangesReplaceTheDefault(t *testing.T) {
	s := newSite(t)
	s.mustLoad(s.embedded(1, "")+"\nservers {\ntrusted_proxies static 10.0.0.9/32\n}", "ringlimit")
	s.expect(200, "/", "X-Forwarded-For", "192.0.2.1")
	s.expect(429, "/", "X-Forwarded-For", "192.0.2.2")
}

func TestOnlyAListedProxyForwardsAnExemptAddress(t *testing.T) {
	for servers, second := range map[string]int{"": 429, "\nservers {\ntrusted_proxies static 127.0.0.1/32\n}": 200} {
		t.Run(fmt.Sprint(second), func(t *testing.T) {
			s := newSite(t)
			global := s.embedded(1, "")
			s.write("rules.yaml", "exempt: [{ip: 192.0.2.1}]\ntiers: {default: [{name: all, algorithm: sliding_window_log, limit: 1, window: 1h}]}")
			s.mustLoad(global+servers, "ringlimit")
			s.expect(200, "/", "X-Forwarded-For", "192.0.2.1")
			s.expect(second, "/", "X-Forwarded-For", "192.0.2.1")
		})
	}
}

func TestProxySettingsOfTheDirective(t *testing.T) {
	s := newSite(t)
	global := s.embedded(1, "") + "\nservers {\ntrusted_proxies static 127.0.0.1/32\ntrusted_proxies_strict\n}"
	s.mustLoad(global, "ringlimit {\ntrusted_proxies private\nclient_ip_header CloudFront-Viewer-Address\n}")
	s.expect(200, "/", "X-Forwarded-For", "192.0.2.1", "CloudFront-Viewer-Address", "2001:db8::1:40001")
	s.expect(429, "/", "X-Forwarded-For", "192.0.2.2", "CloudFront-Viewer-Address", "2001:db8::2:40002")
	s.expect(200, "/", "X-Forwarded-For", "192.0.2.1", "CloudFront-Viewer-Address", "198.51.100.1:40001")

	s.mustLoad(global, "ringlimit {\ntrusted_proxies private\nproxy_count 2\n}")
	s.expect(200, "/", "X-Forwarded-For", "198.51.100.2, 192.0.2.1")
	s.expect(200, "/", "X-Forwarded-For", "198.51.100.3, 192.0.2.1")
	s.expect(429, "/", "X-Forwarded-For", "203.0.113.9, 198.51.100.3, 192.0.2.2")

	const want = "trusted_proxies in the ringlimit directive is none"
	if err := s.load(global, "ringlimit {\ntrusted_proxies none\nproxy_count 2\n}"); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestAttributes(t *testing.T) {
	s := newSite(t)
	global := s.embedded(1, "")
	s.write("rules.yaml", `tiers:
  default:
    - {name: org, by: [attribute org, attribute host], algorithm: sliding_window_log, limit: 1, window: 1h}
    - {name: team, by: [attribute team], algorithm: sliding_window_log, limit: 1, window: 1h}`)
	s.mustLoad(global, "rewrite * /app?\nringlimit {\nattributes {\norg header:x-org-id\nhost host\nteam query:team\n}\nmissing deny\n}")
	s.expect(200, "/", "X-Org-Id", "a")
	s.expect(429, "/", "X-Org-Id", "a", "X-Forwarded-Host", "made.up")
	s.expect(200, "/", "X-Org-Id", "b")
	s.expect(200, "/?team=a")
	s.expect(429, "/?team=a")
	s.expect(400, "/?team=b&team=a")
	for want, block := range map[string]string{
		"attributes.org":  "{\norg body\n}",
		"takes one value": "{\norg\n}",
		"is set twice":    "{\norg host\norg host\n}",
		"takes a block":   "org host",
	} {
		if err := s.load(global, "ringlimit {\nattributes "+block+"\n}"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", block, err, want)
		}
	}
}

func TestRequestsHoldUntilTheBackendSaysTheirCost(t *testing.T) {
	s := newSite(t)
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.expect(429, "/") // this request has the only slot
		w.Header().Set("Trailer", "X-Tokens")
		io.WriteString(w, "ok")
		w.Header().Set("X-Tokens", r.URL.Query().Get("cost"))
	}))
	defer backend.Close()
	global := s.embedded(1, "")
	s.write("rules.yaml", `tiers:
  default: [{name: parallel, algorithm: concurrency, limit: 1}, {name: tokens, algorithm: sliding_window_log, limit: 100, window: 1h, estimate: 100}]`)
	s.mustLoad(global, "route {\nringlimit {\ncost_header x-tokens\n}\nreverse_proxy "+backend.Listener.Addr().String()+"\n}")
	s.expect(200, "/?cost=99")
	s.expect(200, "/?cost=1", "X-Tokens", "0")
	s.expect(429, "/?cost=1")
}

func TestNodesApart(t *testing.T) {
	const token = "0123456789abcdef"
	node, err := node.Start(t.Context(), node.Config{
		Name: "apart", Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Rules: rulestest.MustNew(rules.Tier("default", rules.PerHour("all", 1))),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Leave(context.Background())
	tokens, _ := access.ParseTokens([]byte(token))
	server := grpcfront.New(grpcfront.Config{Checker: node, Access: access.NewGate(access.Ignored, tokens)})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(l)

	s := newSite(t)
	asking := func(whenGone, token string) string {
		return fmt.Sprintf("ringlimit %s {\ntimeout 5s\nwhen_gone %s\ntoken_file %s\n}", l.Addr(), whenGone, s.write("token", "\ufeff"+token+"\r\n"))
	}
	s.mustLoad("", asking("closed", "not-"+token))
	s.expect(503, "/")
	s.mustLoad("", asking("open", "not-"+token))
	s.expect(503, "/")
	s.mustLoad("", asking("closed", token))
	s.expect(200, "/", "X-API-Key", "a")
	s.expect(429, "/", "X-API-Key", "a")
	server.Stop(t.Context())
	s.expect(503, "/", "X-API-Key", "a")
	s.mustLoad("", asking("open", token))
	s.expect(200, "/", "X-API-Key", "a")

	s.mustLoad("", "route {\nmetrics /metrics\n"+asking("open", token)+"\n"+asking("closed", token)+"\n}")
	s.expect(503, "/", "X-API-Key", "a")
	metrics := servertest.Page(t, s.address+"/metrics", "")
	for _, want := range []string{`"allowed"} 1`, `"refused"} 1`, `"overloaded"} 0`} {
		if !strings.Contains(metrics, "caddy_ringlimit_unchecked_requests_total{outcome="+want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

func TestMistakesAreNamed(t *testing.T) {
	s := newSite(t)
	for want, file := range map[string][2]string{
		"no ringlimit node is configured":                   {"", "ringlimit"},
		"expected one of: address":                          {"", "ringlimit 127.0.0.1:7701 {\nkeys ip\n}"},
		"want open or closed":                               {"", "ringlimit 127.0.0.1:7701 {\nwhen_gone maybe\n}"},
		"want respond or error":                             {"", "ringlimit 127.0.0.1:7701 {\nrefusal page\n}"},
		"want the name of a header":                         {"", "ringlimit 127.0.0.1:7701 {\ncost_header X-Tokens:\n}"},
		"max_retry_wait: is -1s":                            {"", "ringlimit 127.0.0.1:7701 {\nmax_retry_wait -1s\n}"},
		"timeout: takes one value":                          {"", "ringlimit 127.0.0.1:7701 {\ntimeout\n}"},
		"header:NAME":                                       {"", "ringlimit 127.0.0.1:7701 {\nkey X-API-Key\n}"},
		"no PEM certificate":                                {"", "ringlimit 127.0.0.1:7701 {\ntls {\nca " + s.write("ca", "text") + "\n}\n}"},
		"exactly one token":                                 {"", "ringlimit 127.0.0.1:7701 {\ntoken_file " + s.write("token", "0123456789abcdef check") + "\n}"},
		"no node addresses are set":                         {s.embedded(1, ""), "ringlimit {\ntls\n}"},
		"needs a secret (secret_file)":                      {s.embedded(1, "peer 192.0.2.1:7702"), "ringlimit"},
		"set a token (admin_token_file)":                    {s.embedded(1, "admin :7704"), "ringlimit"},
		"region: region and region_ca must be set together": {s.embedded(1, "region eu"), "ringlimit"},
		"set only one of them":                              {s.embedded(1, "require_peer_tls\npeer_tls auto"), "ringlimit"},
		"drain_timeout: must be positive":                   {s.embedded(1, "drain_timeout -1s"), "ringlimit"},
		"secret":                                            {s.embedded(1, "secret_file "+s.write("secret", "short")), "ringlimit"},
	} {
		if err := s.load(file[0], file[1]); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
