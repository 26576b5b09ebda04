package limiter

import (
	"bytes"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/access"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile/testca"
)

// startServer serves cfg.Checker, or else a new node, on a loopback port, and returns the variables that lead to it.
func startServer(t *testing.T, cfg grpcfront.Config) []string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Checker == nil {
		cfg.Checker = nodeWith(t, nil)
	}
	server := grpcfront.New(cfg)
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })
	t.Cleanup(func() {
		server.Stop(context.Background())
		serving.Wait()
	})
	return []string{"RINGLIMIT_SERVERS=" + listener.Addr().String(), "RINGLIMIT_NAMESPACE=none", "RINGLIMIT_DEADLINE=1m"}
}

// noServer names a socket at which nobody listens.
func noServer(t *testing.T) string {
	return "RINGLIMIT_SERVERS=unix:" + filepath.Join(t.TempDir(), "none")
}

func needingTheSecret(t *testing.T) *access.Gate {
	tokens, err := access.ParseTokens([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	return access.NewGate(access.Ignored, tokens)
}

func TestInstancesShareLimitsThroughServers(t *testing.T) {
	authority := testca.New()
	ca, cert, key := authority.Files(t, t.TempDir(), "app")
	environ := startServer(t, grpcfront.Config{
		Access: needingTheSecret(t),
		TLS:    &tls.Config{Certificates: []tls.Certificate{authority.Pair("server")}, ClientCAs: authority.Pool(), ClientAuth: tls.RequireAndVerifyClientCert},
	})
	environ = append(environ, "RINGLIMIT_SERVERS_CA="+ca, "RINGLIMIT_SERVERS_CERT="+cert, "RINGLIMIT_SERVERS_KEY="+key)
	tokenFile := writeFile(t, filepath.Join(t.TempDir(), "token"), "\ufeff# for the app\r\n"+secret+" check refund\r\n")

	first := mustOpen(t, append(environ, "RINGLIMIT_SERVERS_TOKEN="+secret+"\n")...)
	expect(t, "the first instance", passed(first.Limit("ip", 3, time.Hour)(ok()), "/"), 3)
	second := mustOpen(t, append(environ, "RINGLIMIT_SERVERS_TOKEN_FILE="+tokenFile)...)
	expect(t, "the second instance", passed(second.Limit("ip", 5, time.Hour)(ok()), "/"), 2)
	expect(t, "readiness", send(second.Readiness(), "/readyz").Code, http.StatusOK)
	expect(t, "the node", second.Node(), nil)
}

func TestAnInstanceWithAWrongTokenIsNotReady(t *testing.T) {
	environ := startServer(t, grpcfront.Config{Access: needingTheSecret(t)})
	rl := mustOpen(t, append(environ, "RINGLIMIT_SERVERS_TOKEN=an-earlier-token-0123456789")...)
	expect(t, "allowed", passed(rl.Limit("ip", 3, time.Hour)(ok()), "/"), 3)
	expect(t, "a request under the rules", send(rl.RulesHandler(ok()), "/").Code, http.StatusServiceUnavailable)
	w := send(rl.Readiness(), "/readyz")
	expect(t, "the status", w.Code, http.StatusServiceUnavailable)
	expect(t, w.Body.String(), strings.Contains(w.Body.String(), "RINGLIMIT_SERVERS_TOKEN"), true)
}

func TestAnInstanceIsNotReadyIfTheServersRefuseItsLimits(t *testing.T) {
	environ := startServer(t, grpcfront.Config{Checker: nodeWithoutCallerLimits(t)})
	withLimit, onlyRules := mustOpen(t, environ...), mustOpen(t, environ...)
	expect(t, "a request", send(withLimit.Limit("ip", 3, time.Hour)(ok()), "/").Code, http.StatusBadRequest)
	w := send(withLimit.Readiness(), "/readyz")
	expect(t, "the status", w.Code, http.StatusServiceUnavailable)
	expect(t, w.Body.String(), strings.Contains(w.Body.String(), "check their setting caller_limits"), true)

	expect(t, "a request under the rules", send(onlyRules.RulesHandler(ok()), "/").Code, http.StatusOK)
	expect(t, "a program without limits in code", send(onlyRules.Readiness(), "/readyz").Code, http.StatusOK)
}

func nodeWithoutCallerLimits(t *testing.T) *node.Node {
	node, err := node.Start(t.Context(), node.Config{Name: "a", NoPorts: true, NoCallerLimits: true, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Leave(context.Background()) })
	return node
}

func TestAnInstanceServesWithoutItsServers(t *testing.T) {
	file := writeFile(t, filepath.Join(t.TempDir(), "rules.yaml"), "tiers: {default: [{name: all, algorithm: sliding_window, limit: 2, window: 1h}]}")
	rl := mustOpen(t, noServer(t), "RINGLIMIT_NAMESPACE=none", "RINGLIMIT_RULES="+file)
	limited := rl.Limit("ip", 3, time.Hour)(ok())
	for _, want := range []int{http.StatusOK, http.StatusOK, http.StatusOK, http.StatusTooManyRequests} {
		expect(t, "the status", send(limited, "/").Code, want)
	}
	expect(t, "by the rules", passed(rl.RulesHandler(ok()), "/"), 2)
	expect(t, "readiness", send(rl.Readiness(), "/readyz").Code, http.StatusOK)

	metrics := call(rl.Admin(), local, "GET", "/metrics", "").Body.String()
	for _, want := range []string{"ringlimit_fallback_active 1", `ringlimit_caller_limit_checks_total{limit="ip",verdict="allowed"} 3`} {
		expect(t, want, strings.Contains(metrics, want), true)
	}
	expect(t, "metrics for another machine", call(rl.Admin(), elsewhere, "GET", "/metrics", "").Code, http.StatusNotImplemented)
	expect(t, "the dashboard", strings.Contains(call(rl.Admin(), local, "GET", "/", "").Body.String(), ":7704/"), true)
}

func TestOpenRefusesMistakesAboutServers(t *testing.T) {
	for variables, want := range map[string]string{
		"RINGLIMIT_JOIN=peers":                                "RINGLIMIT_SERVERS and RINGLIMIT_JOIN are both set",
		"RINGLIMIT_SERVERS=http://localhost:7700":             "is a URL",
		"RINGLIMIT_SERVERS=redis://app:hunter2@localhost":     "has a user name or a password",
		"RINGLIMIT_SERVERS=localhost:77001":                   "is not a host and a port",
		"RINGLIMIT_SERVERS_TLS=maybe":                         "is not true or false",
		"RINGLIMIT_SERVERS_TLS=false RINGLIMIT_SERVERS_CA=ca": "other variables name certificates",
		"RINGLIMIT_SERVERS_CA=missing":                        "RINGLIMIT_SERVERS_CA",
		"RINGLIMIT_SERVERS_CERT=cert":                         "must be set together",
		"RINGLIMIT_SERVERS_TOKEN_FILE=missing":                "RINGLIMIT_SERVERS_TOKEN_FILE",
	} {
		_, err := open(t.Context(), append(strings.Fields(variables), noServer(t)), nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: the error is %v, and should mention %s", variables, err, want)
		}
	}
}

func TestOpenWarnsOfTheWrongWayToRun(t *testing.T) {
	for _, test := range []struct {
		environ []string
		want    string
	}{
		{[]string{"K_SERVICE=app"}, "counts alone on a serverless platform (K_SERVICE is set)"},
		{[]string{"AWS_LAMBDA_FUNCTION_NAME=app"}, "set RINGLIMIT_SERVERS"},
		{[]string{"K_SERVICE=app", noServer(t)}, ""},
		{[]string{"RINGLIMIT_SERVER=ringlimit"}, "the nearest name is RINGLIMIT_SERVERS"},
		{[]string{"RINGLIMIT_SERVERS_TLS=true"}, "RINGLIMIT_SERVERS_TLS: has no effect"},
		{[]string{"RINGLIMIT_SECRET=" + secret, noServer(t)}, "RINGLIMIT_SECRET: has no effect"},
		{[]string{"RINGLIMIT_ZONE=a", noServer(t)}, "RINGLIMIT_ZONE: has no effect"},
	} {
		var logs bytes.Buffer
		rl, err := open(t.Context(), test.environ, []Option{Logger(slog.New(slog.NewTextHandler(&logs, nil)))})
		if err != nil {
			t.Fatal(err)
		}
		mustClose(t, rl)
		if !strings.Contains(logs.String(), test.want) || test.want == "" && strings.Contains(logs.String(), "serverless") {
			t.Errorf("%v: want %q in the log:\n%s", test.environ, test.want, &logs)
		}
	}
}
