package envoy

import (
	"regexp"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ringlimit/ringlimit/internal/envoy/stats"
	"github.com/ringlimit/ringlimit/internal/server/tracing"
)

// metrics reads where the metrics of Envoy's service go.
func (v *variables) metrics(m *mode) {
	if v.is("USE_PROMETHEUS", false) {
		m.prometheus = v.text("PROMETHEUS_ADDR", ":9090")
		m.metricsPath = v.text("PROMETHEUS_PATH", "/metrics")
		m.mappingFile = v.text("PROMETHEUS_MAPPER_YAML", "")
		m.envoy.Stats.Milliseconds = v.is("PROMETHEUS_RESPONSE_TIME_AS_MILLISECONDS", false)
		v.expect(m.metricsPath[0] == '/', "PROMETHEUS_PATH", "a path, like /metrics")
	}
	datadog := v.is("USE_DOG_STATSD", false)
	if !v.is("USE_STATSD", true) && !datadog {
		return
	}
	m.statsd = &stats.Statsd{
		Network: v.choice("STATSD_PROTOCOL", "tcp", "udp", "tcp4", "tcp6", "udp4", "udp6"),
		Address: v.address("STATSD_", "localhost", "8125"),
		Every:   max(v.duration("STATS_FLUSH_INTERVAL", 10*time.Second), 10*time.Millisecond),
		Tags:    v.pairs("EXTRA_TAGS"),
		Datadog: datadog,
	}
	if datadog {
		m.statsd.Network = "udp"
		m.statsd.Mogrifiers = v.mogrifiers()
	}
}

// mogrifierPrefixes returns the prefix of the variables of each mogrifier that is turned on.
func (v *variables) mogrifierPrefixes() (prefixes []string) {
	for name := range strings.SplitSeq(v.text("USE_DOG_STATSD_MOGRIFIERS", ""), ",") {
		name = strings.ToUpper(strings.TrimSpace(name))
		if name != "" {
			prefixes = append(prefixes, "DOG_STATSD_MOGRIFIER_"+name+"_")
		}
	}
	return prefixes
}

func (v *variables) mogrifiers() (all []stats.Mogrifier) {
	for _, prefix := range v.mogrifierPrefixes() {
		source := v.text(prefix+"PATTERN", "")
		pattern, err := regexp.Compile(source)
		v.expect(err == nil && source != "", prefix+"PATTERN", "a regular expression")
		name := v.text(prefix+"NAME", "")
		v.expect(name != "", prefix+"NAME", "the new name of the metrics that match")
		all = append(all, stats.Mogrifier{Pattern: pattern, Name: name, Tags: v.pairs(prefix + "TAGS")})
	}
	return all
}

// traces reads the TRACING_* variables.
func (v *variables) traces() tracing.Options {
	options := tracing.Options{Enabled: v.is("TRACING_ENABLED", false)}
	options.Disabled = !options.Enabled && v.text("TRACING_ENABLED", "") != ""
	if options.Disabled {
		return options
	}
	if v.text("TRACING_SAMPLING_RATE", "") != "" {
		options.Sampler = sdktrace.ParentBased(sdktrace.TraceIDRatioBased(v.ratio("TRACING_SAMPLING_RATE", 1)))
	}
	protocol := strings.ToLower(v.text("TRACING_EXPORTER_PROTOCOL", ""))
	options.Protocol = map[string]string{"http": "http/protobuf", "grpc": "grpc"}[protocol]
	v.warnUnless(protocol == "" || options.Protocol != "", "TRACING_EXPORTER_PROTOCOL", "http or grpc")
	for name, key := range map[string]attribute.Key{
		"TRACING_SERVICE_NAME":        "service.name",
		"TRACING_SERVICE_NAMESPACE":   "service.namespace",
		"TRACING_SERVICE_INSTANCE_ID": "service.instance.id",
	} {
		value := v.text(name, "")
		if value != "" {
			options.Attributes = append(options.Attributes, key.String(value))
		}
	}
	return options
}
