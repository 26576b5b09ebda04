package gateways

import (
	"context"
	"flag"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var javaClassPath = flag.String("java", "", "test the Java filters on this `class path` instead of the other gateways; see .ci/nightly-steps/java")

func javaGateways() []gateway {
	// The tests start many short-lived processes, for which the optimizing compiler does not pay off.
	java := []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xms256m", "-cp", *javaClassPath}
	describe := func(name string, arguments ...string) gateway {
		return gateway{
			name: name, program: "java", command: slices.Concat(java, arguments),
			file: "java/application.yaml", listens: "port: 8000", at: "port: 8000\n  address: HOST", around: "FILE",
		}
	}
	spring := describe("spring", "example.Gateway", "--spring.config.location=DIR/main.yaml",
		"--spring.cloud.gateway.server.webflux.websocket.allowed-origins=*")
	servlet := describe("servlet", "example.ServletFixture", "DIR")
	servlet.noHTTP2Body = true
	return []gateway{spring, servlet}
}

// javaServlet returns the servlet filter, which shares its client with the Spring filter and starts faster.
func javaServlet(t *testing.T) *gateway {
	t.Helper()
	needReal(t)
	if *javaClassPath == "" {
		t.Skip("needs -java")
	}
	t.Parallel()
	return &javaGateways()[1]
}

func TestJavaRefusesBadSettings(t *testing.T) {
	g := javaServlet(t)
	example, err := os.ReadFile(g.file)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ text, replacement, want string }{
		{"when-gone:", "# when-gone:", "needs the settings nodes, when-gone and timeout"},
		{"[X-API-Key]", "[X-API-Key, x-tier]", "must not have x-tier"},
		{"[X-API-Key]", "[X-API-Key X-Other]", "not a header name"},
		{"TOKEN", `two\nlines`, "Ringlimit-Token"},
	} {
		dir := t.TempDir()
		edits := strings.NewReplacer(test.text, test.replacement, g.listens, "port: 0\n  address: 127.0.0.1")
		settings := edits.Replace(string(example))
		if err := os.WriteFile(filepath.Join(dir, "main.yaml"), []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		output, err := exec.CommandContext(ctx, "java", "-cp", *javaClassPath, "example.ServletFixture", dir).CombinedOutput()
		cancel()
		if err == nil || !strings.Contains(string(output), test.want) {
			t.Errorf("with %q: got %v, want an error with %q:\n%s", test.replacement, err, test.want, output)
		}
	}
}

func TestJavaSendsTheToken(t *testing.T) {
	g := javaServlet(t)
	for _, test := range []struct {
		name        string
		edits, want []string
	}{
		{"no optional settings", []string{"token:", "# token:", "client-headers:", "# client-headers:"}, nil},
		{"trailing newline", []string{"TOKEN", token + `\n`}, []string{token}},
	} {
		t.Run(test.name, func(t *testing.T) {
			g.edits = test.edits
			s := g.stage(t, newLand(t), closed)
			s.settles(t)
			got := s.asked()[0].Header.Values("Ringlimit-Token")
			if !slices.Equal(got, test.want) {
				t.Errorf("got the tokens %q, want %q", got, test.want)
			}
		})
	}
}

// A site may let Spring apply forwarded headers, for example to learn the scheme. Clients still cannot escape the limit.
func TestJavaIgnoresForwardHeadersStrategy(t *testing.T) {
	servlet := *javaServlet(t)
	spring := javaGateways()[0]
	l := newLand(t)
	n := newNodes(t, l, "--deadline", "400ms")
	app := l.serve(t, &http.Server{Handler: http.HandlerFunc(application)})
	for _, test := range []struct {
		g        gateway
		strategy string
	}{{spring, "native"}, {spring, "framework"}, {servlet, "framework"}} {
		t.Run(test.g.name+" "+test.strategy, func(t *testing.T) {
			g := &test.g
			g.edits = []string{"http2.enabled:", "forward-headers-strategy: " + test.strategy + "\n  http2.enabled:"}
			r := g.start(t, l, closed, app, n.addresses(g)...)
			c := l.client(t)
			madeUp(t, c, r, g)
			for _, line := range []string{"Forwarded: for=203.0.113.80", "X-Forwarded-Prefix: /echo"} {
				if a := c.get(t, r.url, line); a.status != 429 {
					t.Errorf("with %q: %v, want 429", line, a)
				}
			}
			proxied(t, clientAt(t, l.proxy), r, l.host(t), l.host(t))
		})
	}
}

func TestJavaHidesForgedHeadersFromAsyncServlets(t *testing.T) {
	g := javaServlet(t)
	s := g.stage(t, newLand(t), closed)
	s.settles(t)
	a := s.client.get(t, s.url+"/async-account", "X-Account: 42")
	if a.status != 200 || a.body != "-1" {
		t.Errorf("got %v, want the account -1, which means none", a)
	}
}
