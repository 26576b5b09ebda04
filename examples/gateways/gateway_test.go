package gateways

import (
	"cmp"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// runReal is off when all tests of the repository run, because these take a minute or two.
var runReal = flag.Bool("real", false, "run the gateways themselves, in front of real nodes")

// gateway describes a gateway program, and how its example files become a complete
// configuration. In the files, only addresses and paths are replaced. In the settings that the
// test adds, DIR stands for the folder of the files, and HTTP and GRPC for two addresses on
// HOST.
type gateway struct {
	name    string
	program string   // default: the name
	port    string   // of the nodes that it asks; default: httpPort
	command []string // with arguments
	needs   string   // a file that must exist besides the program; empty: none
	file    string
	beside  string // another file that the first one includes; empty: none
	listens string // the listen address in the file
	at      string // the listen address for the test
	around  string // the program's other settings; FILE stands for the file

	edits   []string  // pairs of a text in the files and its replacement, applied before the addresses are replaced
	adds    [2]string // a text in the file, and what replaces it
	setsOrg [2]string // the same, to make the gateway set X-Org-Id to HOST; empty: no single line does that
	forbids []string  // paths that the gateway itself answers with 403

	silent      bool // cannot add headers to an admitted request's response, nor respond with a gRPC status
	only429     bool // responds with 429 to a denial by on_failure
	strict      bool // refuses requests that list X-Forwarded-For in Connection
	noHints     bool // takes an application's 103 for the final response
	noHTTP2Body bool // cannot tell that an HTTP/2 request without Content-Length has a body
	dropsBody   bool // takes such a request for a preflight, and drops its body
	repeats     bool // Go's HTTP client always repeats a GET if a kept connection breaks
}

// The ports of a node.
const (
	httpPort = "7700"
	grpcPort = "7701"
	spoePort = "7706"
)

// all returns the gateways. Debian has packages for all but Traefik and Envoy; caddy-ringlimit is built of ../../caddy,
// and ../../.ci/haproxy3 installs haproxy3.
func all() []gateway {
	if *javaClassPath != "" {
		return javaGateways()
	}
	return []gateway{
		{
			name: "nginx", command: []string{"nginx", "-c", "DIR/main.yaml"},
			file: "nginx/ringlimit.conf", listens: "listen 80;", at: "listen HTTP; listen GRPC http2;",
			adds:    [2]string{"proxy_pass http://app;", "root DIR; if ($uri != /body/) { proxy_pass http://app; }"},
			edits:   []string{"location / {", "location /denied/ { deny all; try_files /dev/null @limited; } location / { client_max_body_size 4m;"},
			forbids: []string{"/denied/", "/body/"}, noHints: true, only429: true, noHTTP2Body: true,
			setsOrg: [2]string{`$ringlimit_org     { default ""; }`, "$ringlimit_org { default HOST; }"},
			around: `daemon off; master_process off; pid DIR/pid; error_log DIR/error.log;
events { worker_connections 8192; }
http {
	access_log off;
	large_client_header_buffers 4 128k;
	client_body_temp_path DIR/body; proxy_temp_path DIR/proxy; fastcgi_temp_path DIR/f; uwsgi_temp_path DIR/u; scgi_temp_path DIR/s;
FILE}
`,
		},
		{
			name: "caddy", repeats: true, command: []string{"env", "HOME=DIR", "PROGRAM", "run", "--adapter", "caddyfile", "--config", "DIR/main.yaml"},
			file: "caddy/Caddyfile", listens: "api.example.com", at: "http://HTTP, http://GRPC",
			setsOrg: [2]string{"# request_header X-Org-Id ORG", "request_header X-Org-Id HOST"},
			around:  "FILE",
		},
		{
			name: "haproxy", command: []string{"haproxy", "-db", "-f", "DIR/main.yaml"},
			file: "haproxy/haproxy.cfg", beside: "haproxy/ringlimit.lua", listens: "bind :80", at: "bind HTTP,GRPC", around: "FILE",
			setsOrg: [2]string{"# http-request set-header X-Org-Id ORG", "http-request set-header X-Org-Id HOST"},
		},
		{
			name: "caddy-module", program: "caddy-ringlimit", port: grpcPort, dropsBody: true,
			command: []string{"env", "HOME=DIR", "PROGRAM", "run", "--adapter", "caddyfile", "--config", "DIR/main.yaml"},
			file:    "caddy-module/Caddyfile", listens: "api.example.com", at: "http://HTTP, http://GRPC",
			adds:   [2]string{"\t\twhen_gone", "max_retry_wait 1m\nattributes {\norg header:X-Org-Id\nhost host\nteam query:team\n}\nwhen_gone"},
			around: "{\n\tadmin off\n\tauto_https off\n\tdefault_bind HOST\n\tservers {\n\t\tprotocols h1 h2c\n\t\ttrusted_proxies static PROXY/32\n\t\ttrusted_proxies_strict\n\t}\n}\nFILE",
		},
		{
			name: "haproxy-spoe", program: "haproxy", port: spoePort, command: []string{"haproxy", "-db", "-f", "DIR/main.yaml"},
			file: "haproxy-spoe/haproxy.cfg", beside: "haproxy-spoe/ringlimit.conf", listens: "bind :80", at: "bind HTTP,GRPC", around: "FILE",
			setsOrg: [2]string{"# http-request set-header X-Org-Id ORG", "http-request set-header X-Org-Id HOST"},
		},
		{
			name: "haproxy3-spoe", program: "haproxy3", port: spoePort, command: []string{"haproxy3", "-db", "-f", "DIR/main.yaml"},
			file: "haproxy-spoe/haproxy.cfg", beside: "haproxy-spoe/ringlimit.conf", listens: "bind :80", at: "bind HTTP,GRPC", around: "FILE",
		},
		{
			name: "apache2", command: []string{"apache2", "-X", "-f", "DIR/main.yaml"}, needs: "/usr/share/lua/5.3/socket/http.lua",
			file: "apache/ringlimit.conf", beside: "apache/ringlimit.lua", listens: "<VirtualHost *:80>", at: "<VirtualHost HTTP GRPC>",
			setsOrg: [2]string{"# RequestHeader set X-Org-Id ORG", "RequestHeader set X-Org-Id HOST"},
			around: `ServerName localhost
PidFile DIR/pid
ErrorLog DIR/error.log
DefaultRuntimeDir DIR
LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
LoadModule headers_module /usr/lib/apache2/modules/mod_headers.so
LoadModule lua_module /usr/lib/apache2/modules/mod_lua.so
LoadModule proxy_module /usr/lib/apache2/modules/mod_proxy.so
LoadModule proxy_http_module /usr/lib/apache2/modules/mod_proxy_http.so
LoadModule http2_module /usr/lib/apache2/modules/mod_http2.so
Listen HTTP
Listen GRPC
Protocols h2c http/1.1
FILE`,
		},
		{
			name: "traefik", repeats: true, silent: true, only429: true, command: []string{"traefik", "--configfile=DIR/main.yaml"},
			file: "traefik/traefik.yaml", beside: "traefik/ringlimit.yaml", listens: `":80"`, at: `"HTTP"`, around: "FILE",
			setsOrg: [2]string{`X-Org-Id: ""`, "X-Org-Id: HOST"},
		},
		{
			name: "envoy", strict: true, only429: true, command: []string{"envoy", "--use-dynamic-base-id", "-c", "DIR/main.yaml"},
			file: "envoy/envoy.yaml", listens: "{ address: 0.0.0.0, port_value: 80 }", at: "{ address: HOST, port_value: 8000 }", around: "FILE",
			setsOrg: [2]string{`x-api_key" }`, `x-api_key" }
                          - append: { header: { key: x-org-id, value: HOST } }`},
		},
	}
}

// missing returns what a gateway needs and is not installed.
func (g *gateway) missing() error {
	_, err := exec.LookPath(cmp.Or(g.program, g.name))
	if err == nil && g.needs != "" {
		_, err = os.Stat(g.needs)
	}
	return err
}

func (g *gateway) need(t *testing.T) {
	t.Helper()
	if err := g.missing(); err != nil {
		t.Skipf("%s cannot run here: %v", g.name, err)
	}
}

func needReal(t *testing.T) {
	t.Helper()
	if !*runReal {
		t.Skip("runs real gateways: go test ./examples/gateways -real")
	}
}

// eachGateway runs a test for each gateway in parallel. It skips those that are not installed.
func eachGateway(t *testing.T, test func(t *testing.T, g *gateway)) {
	t.Helper()
	eachOf(t, all(), test)
}

func eachOf(t *testing.T, gateways []gateway, test func(t *testing.T, g *gateway)) {
	t.Helper()
	needReal(t)
	for _, g := range gateways {
		t.Run(g.name, func(t *testing.T) {
			g.need(t)
			t.Parallel()
			test(t, &g)
		})
	}
}

// eachAskingByHTTP is eachGateway for tests in which HTTP servers stand in for the nodes.
func eachAskingByHTTP(t *testing.T, test func(t *testing.T, g *gateway)) {
	t.Helper()
	eachOf(t, slices.DeleteFunc(all(), func(g gateway) bool { return g.port != "" }), test)
}

// What happens if no node answers, as the marked line of each file says.
const (
	open   = "open"
	closed = "closed"
)

var marked = regexp.MustCompile(`(?m)^(.*)\b(open|true)\b(.*RINGLIMIT: open or closed, when no node answers\b.*)$`)

// mark sets the marked line of a file to open or closed.
func mark(text, whenGone string) string {
	return marked.ReplaceAllStringFunc(text, func(line string) string {
		part := marked.FindStringSubmatch(line)
		if part[2] == "true" { // Envoy has true and false
			return fmt.Sprint(part[1], whenGone == open, part[3])
		}
		return part[1] + whenGone + part[3]
	})
}

// running is a running gateway.
type running struct {
	url  string // for clients
	grpc string // for clients that use HTTP/2 without TLS

	process *launch.Process
}

// start runs a gateway in front of the application app until the test ends.
func (g *gateway) start(t *testing.T, l *land, whenGone, app string, nodes ...string) running {
	t.Helper()
	dir := t.TempDir()
	host := l.host(t)
	web, grpc := net.JoinHostPort(host, "8000"), net.JoinHostPort(host, "8001")
	places := strings.NewReplacer("HTTP", web, "GRPC", grpc, "HOST", host, "PROXY", l.proxy, "DIR", dir)
	inner := net.JoinHostPort(host, "7709")
	read := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		replaced := strings.NewReplacer(
			g.listens, places.Replace(g.at), cmp.Or(g.adds[0], g.listens), places.Replace(g.adds[1]),
			"127.0.0.1:7700 127.0.0.1:7710", strings.Join(nodes, " "), // Caddy has them on one line
			"127.0.0.1:7701", nodes[0], "127.0.0.1:7711", nodes[1], "127.0.0.1:7721", nodes[2],
			"127.0.0.1:7706", nodes[0], "127.0.0.1:7716", nodes[1], "127.0.0.1:7726", nodes[2],
			"127.0.0.1:7700", nodes[0], "127.0.0.1:7710", nodes[1], "127.0.0.1:7720", nodes[2],
			"address: 127.0.0.1, port_value: 7700", envoy(nodes[0]), "address: 127.0.0.1, port_value: 7710", envoy(nodes[1]),
			"address: 127.0.0.1, port_value: 7720", envoy(nodes[2]), "address: 127.0.0.1, port_value: 8080", envoy(app),
			`"127.0.0.1", 7700`, lua(nodes[0]), `"127.0.0.1", 7710`, lua(nodes[1]), `"127.0.0.1", 7720`, lua(nodes[2]),
			"127.0.0.1:7709", inner, "127.0.0.1:7708", net.JoinHostPort(host, "7708"), "127.0.0.1:8080", app, "10.0.0.9", l.proxy,
			"\tservers {", "admin off\nauto_https off\ndefault_bind "+host+"\nservers {\nprotocols h1 h2c", // Caddy's global options
			"http://:7708 {\n\tbind 127.0.0.1", "http://:7708 {\n\tbind "+host,
			"/etc/haproxy/", dir+"/", "/etc/apache2/", dir+"/", "/etc/traefik/", dir+"/",
		).Replace(strings.NewReplacer(g.edits...).Replace(string(text)))
		return mark(replaced, whenGone)
	}
	write := func(file, text string) {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("main.yaml", strings.Replace(places.Replace(g.around), "FILE", read(g.file), 1))
	if g.beside != "" {
		write(filepath.Base(g.beside), read(g.beside))
	}
	program, _ := exec.LookPath(cmp.Or(g.program, g.name)) // the process has no PATH
	command := strings.Split(places.Replace(strings.Join(g.command, "\n")), "\n")
	if i := slices.Index(command, "PROGRAM"); i >= 0 {
		command[i] = program
	}
	log := filepath.Join(dir, "log")
	p, err := l.group.Start(log, command[0], command[1:]...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Signal(syscall.SIGKILL)
		<-p.Done()
		if t.Failed() {
			t.Logf("%s said:\n%s%s", g.name, tail(log), tail(filepath.Join(dir, "error.log")))
		}
	})
	for began := time.Now(); time.Since(began) < patience; {
		select {
		case <-p.Done():
			t.Fatalf("%s ended: %s", g.name, tail(log))
		case <-time.After(50 * time.Millisecond):
		}
		if serves("http://" + web) {
			if !strings.Contains(g.at, "GRPC") {
				grpc = web
			}
			return running{url: "http://" + web, grpc: grpc, process: p}
		}
	}
	t.Fatalf("%s does not listen: %s", g.name, tail(log))
	return running{}
}

// serves reports whether a gateway serves requests: Traefik listens before it does.
func serves(url string) bool {
	r, err := http.Get(url)
	if err != nil {
		return false
	}
	r.Body.Close()
	return r.StatusCode != http.StatusNotFound
}

// lua returns an address as the elements of a Lua table.
func lua(address string) string {
	host, port, _ := net.SplitHostPort(address)
	return fmt.Sprintf("%q, %s", host, port)
}

// envoy returns an address as Envoy's fields.
func envoy(address string) string {
	host, port, _ := net.SplitHostPort(address)
	return fmt.Sprintf("address: %s, port_value: %s", host, port)
}

// tail returns the end of a log.
func tail(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	return string(text[max(0, len(text)-3000):])
}
