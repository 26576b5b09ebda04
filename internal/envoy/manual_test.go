package envoy

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
)

var update = flag.Bool("update", false, "rewrite the generated part of docs/reference/metrics.md")

// envoyHelp describes the metrics of Envoy's service. Their names come from a mapping that users can replace,
// so the counters share one general HELP text.
var envoyHelp = map[string]string{
	"ratelimit_service_config_load_error":              "Configuration loads that failed.",
	"ratelimit_service_config_load_success":            "Configuration loads that succeeded.",
	"ratelimit_service_global_shadow_mode":             "Requests that were allowed only because SHADOW_MODE is set.",
	"ratelimit_service_rate_limit_domain_not_found":    "Descriptors (lists of keys and values) that Envoy sent for a domain that is not configured.",
	"ratelimit_service_rate_limit_near_limit":          "Hits (units of cost) that brought usage to between 80% and 100% of the limit. NEAR_LIMIT_RATIO changes the 80% threshold.",
	"ratelimit_service_rate_limit_over_limit":          "Hits above the limit.",
	"ratelimit_service_rate_limit_shadow_mode":         "Hits above a limit that is not enforced (shadow mode).",
	"ratelimit_service_rate_limit_total_hits":          "All hits on the limit.",
	"ratelimit_service_rate_limit_total_negative_hits": "Hits that were refunded.",
	"ratelimit_service_rate_limit_within_limit":        "Hits that were within the limit.",
	"ratelimit_service_response_time_seconds":          "Duration of Envoy's gRPC calls.",
	"ratelimit_service_should_rate_limit_error":        "Requests that failed with an error.",
	"ratelimit_service_total_requests":                 "gRPC calls from Envoy.",
}

// A metric is a row of the manual.
type metric struct {
	kind, help string
	labels     []string
}

// This test is in this package because a node in Envoy mode has all metrics: ringlimit's own, and those of Envoy's service.
func TestManualPage(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(root+"/config", 0o700); err != nil {
		t.Fatal(err)
	}
	servertest.WriteFile(t, root+"/config/web.yaml",
		"{domain: web, descriptors: [{key: user, descriptors: [{key: path, rate_limit: {unit: year, requests_per_unit: 9}}]}]}")
	vars := servertest.EnvoyVariables("RUNTIME_ROOT=" + root)
	r, err := Configure(servertest.Environment(vars...), vars, t.Output())
	if err != nil {
		t.Fatal(err)
	}
	at, _ := runReplica(t.Context(), t, r)
	// The metrics of a limit or an unknown domain appear with its first request.
	for _, domain := range []string{"web", "unknown"} {
		servertest.Page(t, at.HTTP+"/json", `{"domain":"`+domain+`","descriptors":[{"entries":[{"key":"user","value":"ann"},{"key":"path","value":"/"}]}]}`)
	}

	metrics := describedMetrics(t, r.mode.parts.Registry)
	for _, m := range r.mode.parts.Metrics.Metrics() {
		metrics[m.Name] = metric{strings.ToLower(m.Type.String()), m.Help, m.Labels}
	}
	maps.Copy(metrics, gatheredMetrics(t, r.mode.parts.Registry))
	for name, help := range envoyHelp {
		m, ok := metrics[name]
		if !ok {
			t.Errorf("there is no metric %s", name)
		}
		m.help = help
		metrics[name] = m
	}
	for name := range metrics {
		if strings.HasPrefix(name, "ratelimit_") && envoyHelp[name] == "" {
			t.Errorf("%s is missing from envoyHelp", name)
		}
	}
	page := "\n## Node metrics\n" + metricTable(metrics, "ringlimit_") + "\n## Envoy mode metrics\n" + metricTable(metrics, "ratelimit_")
	servertest.CheckGenerated(t, "../../docs/reference/metrics.md", page, *update)
}

// descPattern parses Desc.String, which is the only way to read a Desc.
var descPattern = regexp.MustCompile(`^Desc\{fqName: "(\w+)", help: (".*"), unit: .*, variableLabels: \{(.*)\}\}$`)

// describedMetrics returns the registered metrics, including those that have no series yet. A description has no
// type, so the type follows from Prometheus's naming convention.
func describedMetrics(t *testing.T, registry *prometheus.Registry) map[string]metric {
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		registry.Describe(descs)
	}()
	metrics := map[string]metric{}
	for desc := range descs {
		match := descPattern.FindStringSubmatch(desc.String())
		if match == nil {
			t.Errorf("cannot parse %s", desc)
			continue
		}
		help, err := strconv.Unquote(match[2])
		if err != nil {
			t.Errorf("cannot parse %s: %v", desc, err)
		}
		kind := "gauge"
		if strings.HasSuffix(match[1], "_total") {
			kind = "counter"
		}
		metrics[match[1]] = metric{kind, help, strings.Fields(strings.ReplaceAll(match[3], ",", " "))}
	}
	return metrics
}

// gatheredMetrics returns the metrics that have a series.
func gatheredMetrics(t *testing.T, registry *prometheus.Registry) map[string]metric {
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	metrics := map[string]metric{}
	for _, family := range families {
		m := metric{kind: strings.ToLower(family.GetType().String()), help: family.GetHelp()}
		for _, label := range family.GetMetric()[0].GetLabel() {
			m.labels = append(m.labels, label.GetName())
		}
		metrics[family.GetName()] = m
	}
	return metrics
}

// identifier matches a name with an underscore, such as on_failure.
var identifier = regexp.MustCompile(`\b([a-z]+\.)?[A-Za-z0-9]+(_[A-Za-z0-9]+)+\b`)

// metricTable returns a Markdown table of the metrics whose names start with prefix. A metric without labels gets
// only its first sentence, because /metrics shows its whole text. A metric with labels may have no series there yet.
func metricTable(metrics map[string]metric, prefix string) string {
	var table strings.Builder
	table.WriteString("\n| Metric and labels | Type | Description |\n| --- | --- | --- |\n")
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		m := metrics[name]
		if len(m.labels) > 0 {
			name += "{" + strings.Join(slices.Sorted(slices.Values(m.labels)), ",") + "}"
		} else {
			m.help = firstSentence(m.help)
		}
		fmt.Fprintf(&table, "| `%s` | %s | %s |\n", name, m.kind, identifier.ReplaceAllString(m.help, "`$0`"))
	}
	return table.String()
}

func firstSentence(text string) string {
	first, _, _ := strings.Cut(text, ". ")
	return strings.TrimSuffix(first, ".") + "."
}
