package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/ringlimit/ringlimit/internal/server"
	"github.com/ringlimit/ringlimit/internal/server/servertest"
)

// startCommand runs serve or ratelimit in this process until ctx ends. wait returns when the command has ended.
func startCommand(ctx context.Context, t *testing.T, log io.Writer, command string, vars ...string) (at server.Addresses, wait func()) {
	t.Helper()
	printed, out := io.Pipe()
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		defer out.Close()
		run(ctx, []string{command, "--output", "json"}, servertest.Environment(vars...), out, log)
	})
	line, _ := bufio.NewReader(printed).ReadBytes('\n')
	printed.Close()
	if err := json.Unmarshal(line, &at); err != nil || at.HTTP == "" {
		t.Fatalf("%s: %v", line, err)
	}
	return at, running.Wait
}

// replica runs the command ratelimit until the test ends, on free ports unless vars say otherwise.
func replica(t *testing.T, vars ...string) server.Addresses {
	t.Helper()
	at, _ := startCommand(t.Context(), t, t.Output(), "ratelimit", servertest.EnvoyVariables(vars...)...)
	return at
}

// serveAlone runs the command serve on free ports until the test ends.
func serveAlone(t *testing.T, vars ...string) server.Addresses {
	t.Helper()
	vars = append(vars, "RINGLIMIT_NAME=alone", "RINGLIMIT_SHUTDOWN_DELAY=0s", "RINGLIMIT_DEADLINE="+checkDeadline)
	for _, port := range []string{"HTTP", "GRPC", "PEER", "GOSSIP", "ADMIN"} {
		vars = append(vars, "RINGLIMIT_"+port+"=127.0.0.1:0")
	}
	at, _ := startCommand(t.Context(), t, t.Output(), "serve", vars...)
	return at
}

func TestRatelimitFollowsConfigMap(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	servertest.Mount(t, root, "1")
	at := replica(t, "RUNTIME_ROOT="+root)
	servertest.AwaitPage(t, at.HTTP+"/healthcheck", "^200 OK OK$")
	servertest.ExpectCalls(t, at.HTTP, "200", "429")
	servertest.Mount(t, root, "many")
	servertest.AwaitPage(t, at.Admin+"/metrics", "ratelimit_service_config_load_error 1")
	servertest.ExpectCalls(t, at.HTTP, "429")
	servertest.Mount(t, root, "2")
	servertest.AwaitPage(t, at.Admin+"/metrics", "ratelimit_service_config_load_success 2")
	servertest.ExpectCalls(t, at.HTTP, "200", "429")
	servertest.AwaitPage(t, at.Admin+"/metrics", `ringlimit_checks_total{rule="domain:web/user",source="owner",verdict="allowed"} 2`)

	other := t.TempDir()
	servertest.Mount(t, other, "3")
	for _, step := range [][2]string{
		{"explain --domain web --descriptor user=ann --descriptor user=ann,path=/", `(?s)applies +{"requests_per_unit":2.*level 2 has no entry for path=/`},
		{"diff " + other + "/config", `domain/web: user.rate_limit: .*:2,.* -> .*:3,`},
		{"put --domain web " + other + "/config/web.yaml", "changed domain/web"},
		{"get", `(?s)^{"domains": {.*"requests_per_unit":3`},
	} {
		var out strings.Builder
		run(t.Context(), strings.Fields("rules "+step[0]+" --admin "+at.Admin), nil, &out, t.Output())
		if !regexp.MustCompile(step[1]).MatchString(out.String()) {
			t.Errorf("%s: %s", step[0], &out)
		}
	}
	servertest.ExpectCalls(t, at.HTTP, "200", "429")
}

func TestRatelimitRefusesToStart(t *testing.T) {
	root := t.TempDir()
	servertest.Mount(t, root, "many")
	for variable, want := range map[string]string{
		"": "web.yaml:1:",
		"RUNTIME_SUBDIRECTORY=absent RUNTIME_WATCH_ROOT=false": "RUNTIME_APPDIRECTORY: open",
		"SHADOW_MODE=maybe":             `SHADOW_MODE: is "maybe"; want true or false`,
		"GRPC_PORT=tcp://10.0.0.1:8081": "GRPC_PORT: is",
		"CONFIG_TYPE=etcd":              "FILE, GRPC_XDS_SOTW",
		"NEAR_LIMIT_RATIO=80%":          "from 0 to 1",
		"GRPC_SERVER_USE_TLS=true":      "GRPC_SERVER_TLS_CERT",
	} {
		var out strings.Builder
		if code := run(t.Context(), []string{"ratelimit"}, servertest.Environment(append(strings.Fields(variable), "RUNTIME_ROOT="+root)...), &out, &out); code != exitError || !strings.Contains(out.String(), want) {
			t.Errorf("%s: %d %s", variable, code, &out)
		}
	}
}

// With names: hashed, no value from a file or a request reaches metrics, statsd, /rlconfig, traces or the log.
func TestHashedNamesHideDescriptorValues(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(root+"/config", 0o700); err != nil {
		t.Fatal(err)
	}
	servertest.WriteFile(t, root+"/secret", strings.Repeat("0123456789abcdef", 2))
	servertest.WriteFile(t, root+"/config/web.yaml", `
domain: web
descriptors:
  - {key: exact, value: sk_file, rate_limit: &one {unit: year, requests_per_unit: 1}}
  - {key: pattern, value: "sk_*", rate_limit: *one}
  - {key: detailed, detailed_metric: true, rate_limit: *one}
  - {key: valued, value_to_metric: true, rate_limit: *one}
  - {key: held, value: sk_file, rate_limit: {unit: year, requests_per_unit: 9, estimate: 2}}`)
	statsd, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log, lines servertest.Buffer
	var running sync.WaitGroup
	defer running.Wait()
	defer statsd.Close()
	running.Go(func() { _, _ = io.Copy(&lines, statsd.(*net.UDPConn)) })
	spans := servertest.CollectTraces(t)

	port := func(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
	debug := servertest.FreeAddress(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	at, ended := startCommand(ctx, t, &log, "ratelimit", servertest.EnvoyVariables("RUNTIME_ROOT="+root, "DEBUG_PORT="+port(debug), "LOG_LEVEL=debug", "TRACING_ENABLED=true",
		"RINGLIMIT_NAMES=hashed", "RINGLIMIT_SECRET_FILE="+root+"/secret", "RINGLIMIT_PEER=127.0.0.1:0", "RINGLIMIT_GOSSIP=127.0.0.1:0",
		"USE_STATSD=true", "STATSD_PROTOCOL=udp", "STATSD_HOST=127.0.0.1", "STATSD_PORT="+port(statsd.LocalAddr().String()), "STATS_FLUSH_INTERVAL=10ms")...)
	for _, key := range strings.Fields("exact exact pattern detailed valued held unmatched") {
		servertest.Page(t, at.HTTP+"/json", fmt.Sprintf(`{"domain":"web","descriptors":[{"entries":[{"key":%q,"value":"sk_file"}]}]}`, key))
	}
	servertest.Page(t, at.HTTP+"/json", `{"domain":"web","descriptors":[{"entries":[{"key":"own","value":"sk_x"}],"limit":{"unit":"DAY"}}]}`)
	metrics, limits := servertest.Page(t, at.Admin+"/metrics", ""), servertest.Page(t, debug+"/rlconfig", "")
	servertest.WriteFile(t, root+"/config/web.yaml", "{domain: web, descriptors: [{key: exact, value: sk_next, rate_limit: {unit: day}}]}")
	servertest.AwaitPage(t, at.Admin+"/metrics", "config_load_success 2")
	metrics += servertest.Page(t, at.Admin+"/metrics", "")
	stop()
	ended()

	for _, output := range []struct{ name, text, want string }{
		{"metrics", metrics, `ringlimit_checks_total{rule="domain:web/exact_~`},
		{"metrics", metrics, `key1="detailed_~`},
		{"/rlconfig", limits, "web.exact_~"},
		{"statsd", lines.String(), "web.valued_~"},
		{"traces", spans.String(), "ShouldRateLimit"},
		{"log", log.String(), `descriptor="unmatched=~`},
		{"log", log.String(), "rules changed"},
	} {
		if !strings.Contains(output.text, output.want) {
			t.Errorf("%s lacks %s: %.500s", output.name, output.want, output.text)
		}
		for line := range strings.Lines(output.text) {
			if regexp.MustCompile(`sk_(file|next|x\b|\*)`).MatchString(line) {
				t.Errorf("%s has a value: %s", output.name, line)
			}
		}
	}
}
