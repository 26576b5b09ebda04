package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/metadata"
)

// collect has traces sent to a collector until the test ends, and returns what it gets.
func collect(t *testing.T) *lockedBuffer {
	got := new(lockedBuffer)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(got, r.Body) }))
	t.Cleanup(collector.Close)
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", collector.URL)
	return got
}

func TestTracingVariables(t *testing.T) {
	const sampledParent = "0102030405060708090a0b0c0d0e0f10-0102030405060708-1"
	for _, c := range []struct{ vars, b3, want string }{
		{"TRACING_ENABLED=true", "", "RateLimit"},
		{"TRACING_ENABLED=true TRACING_SERVICE_NAMESPACE=the-namespace", "", "the-namespace"},
		{"TRACING_ENABLED=true TRACING_SAMPLING_RATE=0", "", ""},
		{"TRACING_ENABLED=true TRACING_SAMPLING_RATE=0", sampledParent, "RateLimit"},
		{"TRACING_ENABLED=false OTEL_TRACES_EXPORTER=otlp", "", ""},
	} {
		got := collect(t)
		v := &variables{env: environment(strings.Fields(c.vars)...)}
		tracing := startTracing(v.env, v.traces(), "node", slog.New(slog.DiscardHandler))
		if tracing != nil {
			_, span := tracing.Start(metadata.NewIncomingContext(t.Context(), metadata.Pairs("b3", c.b3)), "call")
			span.End()
			_ = tracing.provider.Shutdown(t.Context())
		}
		if !strings.Contains(got.String(), c.want) || c.want == "" && got.String() != "" {
			t.Errorf("%s: the collector got %q, want %q", c.vars, got.String(), c.want)
		}
	}
}

// With names: hashed, no value from a file or a request reaches metrics, statsd, /rlconfig, traces or the log.
func TestHashedNamesHideDescriptorValues(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(root+"/config", 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, root+"/secret", strings.Repeat("0123456789abcdef", 2))
	writeFile(t, root+"/config/web.yaml", `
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
	var log, lines lockedBuffer
	var running sync.WaitGroup
	defer running.Wait()
	defer statsd.Close()
	running.Go(func() { _, _ = io.Copy(&lines, statsd.(*net.UDPConn)) })
	spans := collect(t)

	port := func(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
	debug := freeAddress(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	at, ended := startReplica(ctx, t, &log, "RUNTIME_ROOT="+root, "DEBUG_PORT="+port(debug), "LOG_LEVEL=debug", "TRACING_ENABLED=true",
		"RINGLIMIT_NAMES=hashed", "RINGLIMIT_SECRET_FILE="+root+"/secret", "RINGLIMIT_PEER=127.0.0.1:0", "RINGLIMIT_GOSSIP=127.0.0.1:0",
		"USE_STATSD=true", "STATSD_PROTOCOL=udp", "STATSD_HOST=127.0.0.1", "STATSD_PORT="+port(statsd.LocalAddr().String()), "STATS_FLUSH_INTERVAL=10ms")
	for _, key := range strings.Fields("exact exact pattern detailed valued held unmatched") {
		page(t, at.HTTP+"/json", fmt.Sprintf(`{"domain":"web","descriptors":[{"entries":[{"key":%q,"value":"sk_file"}]}]}`, key))
	}
	page(t, at.HTTP+"/json", `{"domain":"web","descriptors":[{"entries":[{"key":"own","value":"sk_x"}],"limit":{"unit":"DAY"}}]}`)
	metrics, limits := page(t, debug+"/metrics", ""), page(t, debug+"/rlconfig", "")
	writeFile(t, root+"/config/web.yaml", "{domain: web, descriptors: [{key: exact, value: sk_next, rate_limit: {unit: day}}]}")
	awaitPage(t, debug+"/metrics", "config_load_success 2")
	metrics += page(t, debug+"/metrics", "")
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
			t.Errorf("%s lacks %s", output.name, output.want)
		}
		for line := range strings.Lines(output.text) {
			if regexp.MustCompile(`sk_(file|next|x\b|\*)`).MatchString(line) {
				t.Errorf("%s has a value: %s", output.name, line)
			}
		}
	}
}
