package gateways

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A way of counting is one row of TestMatrix.
type way struct {
	name           string
	cannot         map[string]string // the kinds of client that it cannot have, each with the reason
	countsDenials  bool              // the library counts requests beyond the limit too
	repeatsDenials bool              // the service repeats a denial for a second, without asking the node
	onlyDelays     bool              // the library denies nobody and sends no limit, so top has nothing to list
	embedded       bool              // the service starts the node

	// start runs the way with a node of its own. Only gateways need to know the size of an IPv6 client's network.
	start func(t *testing.T, l *land, prefix string) deployment
}

// A deployment has the URL to which visitors send their requests, and the host of the node that counts them.
type deployment struct{ url, node string }

// A family has the ways that need the same programs.
type family struct {
	name string
	ways func(t *testing.T) []way
}

func families() []family {
	if *javaClassPath != "" {
		return []family{{"gateways", gatewayWays}}
	}
	return []family{{"go", goWays}, {"node", nodeWays}, {"python", pythonWays}, {"gateways", gatewayWays}}
}

// inHeader is for the ways that read a client's name from a header.
func inHeader() map[string]string {
	return map[string]string{"spaces": "HTTP strips the spaces at the ends of a header"}
}

// byNetwork is for the libraries that cut every IPv6 address to its network before they call a store.
func byNetwork() map[string]string {
	return map[string]string{"NAT64": "the library gives all NAT64 visitors one key, that of the network 64:ff9b::"}
}

func goWays(t *testing.T) []way {
	service, err := launch.BuildPackage(t.Context(), ".", "./testdata/matrix", filepath.Join(t.TempDir(), "service"))
	if err != nil {
		t.Fatal(err)
	}
	return served(t, []string{service, tempFile(t, rules)}, []way{
		{name: "http-api"},
		{name: "grpc-api"},
		{name: "servers-rules", repeatsDenials: true, cannot: inHeader()},
		{name: "servers-policy", repeatsDenials: true},
		{name: "servers-allow", repeatsDenials: true},
		{name: "embedded-rules", embedded: true, cannot: inHeader()},
		{name: "embedded-policy", embedded: true},
		{name: "embedded-by-header", embedded: true, cannot: inHeader()},
		{name: "embedded-allow", embedded: true},
	})
}

func nodeWays(t *testing.T) []way {
	return served(t, []string{installed(t, "node"), "../../sdk/node/build/test/support/matrix.js"}, []way{
		{name: "express", cannot: inHeader()},
		{name: "fastify", cannot: inHeader()},
		{name: "fetch", cannot: inHeader()},
		{name: "http", cannot: inHeader()},
		{name: "limit-in-middleware"},
		{name: "limit-in-code"},
		{name: "express-rate-limit", countsDenials: true, cannot: byNetwork()},
		{name: "express-slow-down", onlyDelays: true, cannot: byNetwork()},
		{name: "fastify-rate-limit", countsDenials: true, cannot: byNetwork()},
		{name: "rate-limiter-flexible", countsDenials: true},
		{name: "nestjs-throttler"},
	})
}

func pythonWays(t *testing.T) []way {
	return served(t, []string{installed(t, "python3"), "../../sdk/python/tests/matrix.py"}, []way{
		{name: "wsgi", cannot: inHeader()},
		{name: "asgi", cannot: inHeader()},
		{name: "limit-in-middleware"},
		{name: "limit-in-code"},
		{name: "flask-limiter", countsDenials: true},
		{name: "flask-limiter-key-prefix", countsDenials: true},
		{name: "flask-limiter-deduct-when"},
		{name: "slowapi", countsDenials: true},
		{name: "rest-framework-user"},
		{name: "rest-framework-scoped"},
	})
}

// served starts a service that has all these ways. It listens on the address in its last argument, and the query of
// each request names the way, the node and how to identify the client.
func served(t *testing.T, command []string, ways []way) []way {
	services := newLand(t)
	address := net.JoinHostPort(services.host(t), "8000")
	service, err := services.group.Launch(launch.Command{
		Args: append(command, address), Env: []string{"PYTHONPATH=../../sdk/python/src"},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := service.AwaitPort(t.Context(), address); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the service said:\n%.3000s", &service.Stderr)
		}
	})
	for i, w := range ways {
		ways[i].start = func(t *testing.T, l *land, _ string) deployment {
			host := l.host(t)
			if !w.embedded {
				startNode(t, l, host)
			}
			return deployment{"http://" + address, host}
		}
	}
	return ways
}

func gatewayWays(*testing.T) []way {
	var ways []way
	add := func(name string, start func(t *testing.T, l *land, prefix string) deployment) {
		ways = append(ways, way{name: name, cannot: inHeader(), start: start})
	}
	for _, g := range all() {
		add(g.name, g.deploy)
		if g.name == "caddy-module" {
			add("caddy-node", g.deployAsNode)
		}
	}
	if *javaClassPath == "" {
		add("envoy-ratelimit", deployEnvoysProtocol)
	}
	return ways
}

// deploy runs a gateway's example in front of a node.
func (g gateway) deploy(t *testing.T, l *land, prefix string) deployment {
	host := l.host(t)
	if g.name == "caddy-module" { // identifies clients itself
		g.adds = [2]string{"\t\twhen_gone", "ipv6_prefix " + prefix + "\nwhen_gone"}
		startNode(t, l, host)
	} else {
		startNode(t, l, host, strings.Replace(settings, "PROXY", l.proxy, 1)+"  ipv6_prefix: "+prefix)
	}
	return g.inFrontOf(t, l, host)
}

// deployAsNode runs a node inside Caddy.
func (g gateway) deployAsNode(t *testing.T, l *land, prefix string) deployment {
	host := l.host(t)
	node := strings.NewReplacer("NODE", host, "RULES", tempFile(t, rules)).Replace(
		"{\nringlimit {\nrules RULES\nadmin NODE:7704\npeer NODE:7702\ngossip NODE:7703\n}")
	g.around = strings.Replace(g.around, "{", node, 1)
	g.edits = []string{" 127.0.0.1:7701 127.0.0.1:7711 127.0.0.1:7721", ""}
	g.adds = [2]string{"\t\twhen_gone", "ipv6_prefix " + prefix + "\nwhen_gone"}
	return g.inFrontOf(t, l, host)
}

// deployEnvoysProtocol runs Envoy's rate limit filter in front of `ringlimit ratelimit`.
func deployEnvoysProtocol(t *testing.T, l *land, _ string) deployment {
	host := l.host(t)
	command := launch.RateLimit(program(t), "testdata/matrix/limits")
	command = command.With("GRPC_HOST="+host, "GRPC_PORT="+httpPort, "RINGLIMIT_ADMIN="+host+":"+adminPort)
	node, err := l.group.StartNode(t.Context(), command)
	if err != nil {
		t.Fatal(err)
	}
	if err := launch.Settle(t.Context(), []launch.Node{node}, 1, false); err != nil {
		t.Fatal(err)
	}
	g := gateway{
		name: "envoy", command: []string{"PROGRAM", "--disable-hot-restart", "--concurrency", "1", "-c", "DIR/main.yaml"},
		file: "testdata/matrix/envoy.yaml", listens: "{ address: 0.0.0.0, port_value: 80 }", at: "{ address: HOST, port_value: 8000 }", around: "FILE",
	}
	return g.inFrontOf(t, l, host)
}

func (g *gateway) inFrontOf(t *testing.T, l *land, host string) deployment {
	if err := g.missing(); err != nil {
		t.Fatal(err)
	}
	app := l.serve(t, &http.Server{Handler: http.HandlerFunc(application)})
	node := net.JoinHostPort(host, cmp.Or(g.port, httpPort))
	return deployment{g.start(t, l, closed, app, node, node, node).url, host}
}

func startNode(t *testing.T, l *land, host string, settings ...string) {
	ready := "http://" + newLoneNode(t, l, host, nil, settings...).at(httpPort) + "/readyz"
	eventually(t, func(ctx context.Context) error {
		_, err := launch.Get(ctx, ready, http.StatusOK)
		return err
	})
}

func program(t *testing.T) string {
	binary, err := tests.Binary("ringlimit")
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

func installed(t *testing.T, name string) string {
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}
