package main

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/rules/descriptor"

	"github.com/ringlimit/ringlimit/front/envoyfront"
	"github.com/ringlimit/ringlimit/front/envoyfront/stats"
	"github.com/ringlimit/ringlimit/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/tlsfile"
	"github.com/ringlimit/ringlimit/internal/xds"
)

// variables reads the environment as Envoy's rate limit service does, and collects what is wrong in it.
type variables struct {
	env      lookup
	problems []error
}

// text is the variable's value. An empty one counts as absent.
func (v *variables) text(name, preset string) string {
	value, _ := v.env(name)
	return cmp.Or(strings.TrimSpace(value), preset)
}

func (v *variables) expect(ok bool, name, want string) {
	if !ok {
		v.problems = append(v.problems, fmt.Errorf("%s: is %q; want %s", name, v.text(name, ""), want))
	}
}

func (v *variables) is(name string, preset bool) bool {
	is, err := strconv.ParseBool(normalizeBool(v.text(name, strconv.FormatBool(preset))))
	v.expect(err == nil, name, "true or false")
	return is
}

func (v *variables) duration(name string, preset time.Duration) time.Duration {
	d, err := time.ParseDuration(v.text(name, preset.String()))
	v.expect(err == nil && d >= 0, name, "a duration, like 10s")
	return d
}

// choice is one of the choices, in any letter case. The first is the default.
func (v *variables) choice(name string, choices ...string) string {
	i := slices.IndexFunc(choices, func(c string) bool { return strings.EqualFold(c, v.text(name, choices[0])) })
	v.expect(i >= 0, name, "one of "+strings.Join(choices, ", "))
	return choices[max(i, 0)]
}

// address is that of the variables HOST and PORT with this prefix.
func (v *variables) address(prefix, host, port string) string {
	_, err := strconv.ParseUint(v.text(prefix+"PORT", port), 10, 16)
	if v.expect(err == nil, prefix+"PORT", "a port from 0 to 65535"); err == nil {
		port = v.text(prefix+"PORT", port)
	}
	return net.JoinHostPort(strings.Trim(v.text(prefix+"HOST", host), "[]"), port)
}

// pairs is a list like a:1,b:2 or a=1,b=2.
func (v *variables) pairs(name string) map[string]string {
	all := map[string]string{}
	for pair := range strings.SplitSeq(v.text(name, ""), ",") {
		if i := strings.IndexAny(pair, ":="); i > 0 {
			all[strings.TrimSpace(pair[:i])] = strings.TrimSpace(pair[i+1:])
		} else if pair != "" { // without the value, which may have a token
			v.problems = append(v.problems, fmt.Errorf("%s: want a list like name:value,name:value", name))
		}
	}
	return all
}

// settings are the defaults of a node that stands in for the service, with their origins.
func (v *variables) settings() (*settings, origins) {
	s, from := defaultSettings(), origins{"http": "HOST and PORT", "grpc": "GRPC_HOST and GRPC_PORT"}
	s.http, s.grpc = v.address("", "0.0.0.0", "8080"), v.address("GRPC_", "0.0.0.0", "8081")
	if v.text("GRPC_UDS", "") != "" {
		s.grpc = anyLocalPort // the socket takes its place
	}
	s.peer, s.gossip, s.admin = unset, unset, unset
	s.expect, s.needsNoSecret = 1, true
	s.folder = &folderOptions{merge: v.is("MERGE_DOMAIN_CONFIG", false), dotFiles: !v.is("RUNTIME_IGNOREDOTFILES", false)}
	if v.choice("CONFIG_TYPE", "FILE", "GRPC_XDS_SOTW") == "FILE" {
		s.rules = filepath.Join(v.text("RUNTIME_ROOT", "/srv/runtime_data/current"), v.text("RUNTIME_SUBDIRECTORY", ""), v.text("RUNTIME_APPDIRECTORY", "config"))
		from["rules"] = "RUNTIME_ROOT/RUNTIME_SUBDIRECTORY/RUNTIME_APPDIRECTORY"
	}
	if v.is("GRPC_SERVER_USE_TLS", false) {
		from["tls-cert"], from["tls-key"], from["client-ca"] = "GRPC_SERVER_TLS_CERT", "GRPC_SERVER_TLS_KEY", "GRPC_CLIENT_TLS_CACERT"
		s.tlsCert, s.tlsKey, s.clientCA = v.text(from["tls-cert"], ""), v.text(from["tls-key"], ""), v.text(from["client-ca"], "")
		v.expect(s.tlsCert != "", from["tls-cert"], "a PEM file, since GRPC_SERVER_USE_TLS is set")
		v.expect(s.clientCA != "" || v.text("GRPC_CLIENT_TLS_SAN", "") == "", from["client-ca"], "a PEM file, since GRPC_CLIENT_TLS_SAN is set")
		if s.clientCA != "" {
			s.clientCerts = "require"
		}
	}
	return s, from
}

// standIn is all that has no setting of ours.
func (v *variables) standIn() *standIn {
	s := &standIn{
		envoy:       v.answers(),
		grpcConfig:  grpcfront.Config{MaxAge: v.duration("GRPC_MAX_CONNECTION_AGE", day), MaxAgeGrace: v.duration("GRPC_MAX_CONNECTION_AGE_GRACE", time.Hour)},
		socket:      v.text("GRPC_UDS", ""),
		clientName:  v.text("GRPC_CLIENT_TLS_SAN", ""),
		debug:       v.address("DEBUG_", "0.0.0.0", "6070"),
		startEmpty:  v.is("FORCE_START_WITHOUT_INITIAL_CONFIG", false),
		needsDomain: v.is("HEALTHY_WITH_AT_LEAST_ONE_CONFIG_LOADED", false),
	}
	if !v.is("DISABLE_STATS", false) {
		v.metrics(s)
	}
	if !strings.EqualFold(v.text("CONFIG_TYPE", "FILE"), "FILE") {
		v.controlPlane(s)
	}
	return s
}

func (v *variables) answers() envoyfront.Config {
	near, err := strconv.ParseFloat(v.text("NEAR_LIMIT_RATIO", fmt.Sprint(stats.DefaultNear)), 64)
	v.expect(err == nil && near >= 0 && near <= 1, "NEAR_LIMIT_RATIO", "a number from 0 to 1, like 0.8")
	cfg := envoyfront.Config{
		Shadow:    v.is("SHADOW_MODE", false),
		Quota:     v.is("QUOTA_MODE", false),
		Metadata:  v.is("RESPONSE_DYNAMIC_METADATA", false),
		Uncharged: v.is("STOP_CACHE_KEY_INCREMENT_WHEN_OVERLIMIT", false),
		Stats:     stats.New(near),
	}
	if kind := v.choice("RINGLIMIT_OVERDRAFT", "auto", "always", "never"); kind != "auto" {
		cfg.Overdraft = descriptor.Overdraft(kind)
	}
	if v.is("LIMIT_RESPONSE_HEADERS_ENABLED", false) {
		cfg.Headers = &envoyfront.Headers{
			Limit:     v.text("LIMIT_LIMIT_HEADER", "RateLimit-Limit"),
			Remaining: v.text("LIMIT_REMAINING_HEADER", "RateLimit-Remaining"),
			Reset:     v.text("LIMIT_RESET_HEADER", "RateLimit-Reset"),
		}
	}
	return cfg
}

func (v *variables) metrics(s *standIn) {
	if v.is("USE_PROMETHEUS", false) {
		s.prometheus, s.metricsPath, s.mappingFile = v.text("PROMETHEUS_ADDR", ":9090"), v.text("PROMETHEUS_PATH", "/metrics"), v.text("PROMETHEUS_MAPPER_YAML", "")
		v.expect(s.metricsPath[0] == '/', "PROMETHEUS_PATH", "a path, like /metrics")
	}
	if datadog := v.is("USE_DOG_STATSD", false); datadog || v.is("USE_STATSD", true) {
		s.statsd = &stats.Statsd{
			Network: v.choice("STATSD_PROTOCOL", "tcp", "udp"), Address: v.address("STATSD_", "localhost", "8125"),
			Every: v.duration("STATS_FLUSH_INTERVAL", 10*time.Second), Tags: v.pairs("EXTRA_TAGS"), Datadog: datadog,
		}
		s.statsd.Every = max(s.statsd.Every, 10*time.Millisecond)
		if datadog {
			s.statsd.Network = "udp"
		}
	}
}

func (v *variables) controlPlane(s *standIn) {
	const prefix = "CONFIG_GRPC_XDS_"
	s.xds = &xds.Client{
		Server: v.text(prefix+"SERVER_URL", "localhost:18000"), NodeID: v.text(prefix+"NODE_ID", "default"),
		Metadata: v.pairs(prefix + "NODE_METADATA"), Headers: v.pairs(prefix + "CLIENT_ADDITIONAL_HEADERS"),
	}
	if v.is(prefix+"SERVER_USE_TLS", false) {
		s.xdsFiles = &tlsfile.Names{Cert: v.text(prefix+"CLIENT_TLS_CERT", ""), Key: v.text(prefix+"CLIENT_TLS_KEY", ""), CA: v.text(prefix+"SERVER_TLS_CACERT", "")}
		s.xdsName = v.text(prefix+"SERVER_TLS_SAN", "")
	}
}

// The service's levels of logging, and the fields of its lines in JSON.
var (
	logLevels = map[string]slog.Level{
		"trace": slog.LevelDebug, "debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "warning": slog.LevelWarn,
		"error": slog.LevelError, "fatal": slog.LevelError, "panic": slog.LevelError,
	}
	logFields  = map[string]string{slog.TimeKey: "@timestamp", slog.MessageKey: "@message"}
	levelNames = map[slog.Level]string{slog.LevelDebug: "debug", slog.LevelInfo: "info", slog.LevelWarn: "warning", slog.LevelError: "error"}
)

// loggers also returns one for changes of limits, which are worth a line at the service's default level.
func (v *variables) loggers(w io.Writer) (log, audit *slog.Logger) {
	level, known := logLevels[strings.ToLower(v.text("LOG_LEVEL", "warn"))]
	v.expect(known, "LOG_LEVEL", "debug, info, warn or error")
	format := v.choice("LOG_FORMAT", "text", "json")
	return serviceLogger(w, format, level), serviceLogger(w, format, slog.LevelInfo)
}

func serviceLogger(w io.Writer, format string, level slog.Level) *slog.Logger {
	if format == "text" {
		return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level}))
	}
	return slog.New(slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if level, ok := a.Value.Any().(slog.Level); ok {
			return slog.String(a.Key, levelNames[level])
		}
		return slog.Attr{Key: cmp.Or(logFields[a.Key], a.Key), Value: a.Value}
	}}))
}

// warnOfIgnored names what a user would miss. Nobody misses what configures Redis.
func (v *variables) warnOfIgnored(log *slog.Logger) {
	for _, name := range []string{"TRACING_ENABLED", "USE_DOG_STATSD_MOGRIFIERS"} {
		if !strings.EqualFold(v.text(name, "false"), "false") {
			log.Warn("this variable has no effect in ringlimit", "variable", name)
		}
	}
}
