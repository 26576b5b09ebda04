package envoy

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/duration"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/envoy/envoyfront"
	"github.com/ringlimit/ringlimit/internal/envoy/stats"
	"github.com/ringlimit/ringlimit/internal/envoy/xds"
	"github.com/ringlimit/ringlimit/internal/front/grpcfront"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/server/rulefile"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/transport/tlsfile"
)

// variables reads the environment as Envoy's rate limit service does, and collects what is wrong in it.
type variables struct {
	env      settings.Env
	problems []error
	warnings []string // about values that Envoy's service starts with, although they are wrong
}

// text is the variable's value. An empty one counts as absent.
func (v *variables) text(name, preset string) string {
	return cmp.Or(v.env.Get(name), preset)
}

func (v *variables) expect(ok bool, name, want string) {
	if !ok {
		v.problems = append(v.problems, fmt.Errorf("%s: is %q; want %s", name, v.text(name, ""), want))
	}
}

// warnUnless is like expect, but only records a warning. It is for invalid values that Envoy's service accepts.
func (v *variables) warnUnless(ok bool, name, want string) {
	if !ok {
		v.warnings = append(v.warnings, fmt.Sprintf("%s: is %q; want %s", name, v.text(name, ""), want))
	}
}

func (v *variables) is(name string, preset bool) bool {
	is, err := strconv.ParseBool(settings.NormalizeBool(v.text(name, strconv.FormatBool(preset))))
	v.expect(err == nil, name, "true or false")
	return is
}

func (v *variables) duration(name string, preset time.Duration) time.Duration {
	d, err := duration.Parse(v.text(name, preset.String()))
	v.expect(err == nil, name, "a duration, like 10s")
	v.warnUnless(d >= 0, name, "a duration that is not negative")
	if d < 0 {
		return preset
	}
	return d
}

func (v *variables) integer(name string, preset int) int {
	n, err := strconv.ParseInt(v.text(name, strconv.Itoa(preset)), 0, 0)
	v.expect(err == nil, name, "a whole number")
	return int(n)
}

// ratio is a number that should be from 0 to 1.
func (v *variables) ratio(name string, preset float64) float64 {
	ratio, err := strconv.ParseFloat(v.text(name, fmt.Sprint(preset)), 64)
	v.expect(err == nil, name, "a number from 0 to 1, like 0.8")
	v.warnUnless(ratio >= 0 && ratio <= 1, name, "a number from 0 to 1, like 0.8")
	if math.IsNaN(ratio) {
		return preset
	}
	return min(max(ratio, 0), 1)
}

// choice is one of the choices, in any letter case. The first is the default.
func (v *variables) choice(name string, choices ...string) string {
	i := slices.IndexFunc(choices, func(c string) bool { return strings.EqualFold(c, v.text(name, choices[0])) })
	v.expect(i >= 0, name, "one of "+strings.Join(choices, ", "))
	return choices[max(i, 0)]
}

// address joins the variables HOST and PORT with this prefix.
func (v *variables) address(prefix, host, port string) string {
	_, err := strconv.ParseUint(v.text(prefix+"PORT", port), 10, 16)
	v.expect(err == nil, prefix+"PORT", "a port from 0 to 65535")
	if err == nil {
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
		} else if pair != "" { // the warning omits the value, which may hold a token
			v.warnings = append(v.warnings, name+": ignoring an invalid item; want a list like name:value,name:value")
		}
	}
	return all
}

const runtimeOrigin = "RUNTIME_ROOT/RUNTIME_SUBDIRECTORY/RUNTIME_APPDIRECTORY"

// settings returns the defaults of a server in Envoy mode, and how it reads its folder of limits.
func (v *variables) settings() (*settings.Settings, *rulefile.Folder) {
	s := settings.Default()
	s.HTTP = v.address("", "0.0.0.0", "8080")
	s.Origins["http"] = "HOST and PORT"
	s.GRPC = v.address("GRPC_", "0.0.0.0", "8081")
	s.Origins["grpc"] = "GRPC_HOST and GRPC_PORT"
	if v.text("GRPC_UDS", "") != "" {
		s.GRPC = anyLocalPort // the socket replaces it
	}
	s.Peer = unset
	s.Gossip = unset
	s.Admin = unset
	s.Expect = 1
	s.SecretOptional = true
	folder := &rulefile.Folder{Merge: v.is("MERGE_DOMAIN_CONFIG", false), DotFiles: !v.is("RUNTIME_IGNOREDOTFILES", false)}
	if v.choice("CONFIG_TYPE", "FILE", "GRPC_XDS_SOTW") == "FILE" {
		s.Rules = filepath.Join(v.text("RUNTIME_ROOT", "/srv/runtime_data/current"), v.text("RUNTIME_SUBDIRECTORY", ""), v.text("RUNTIME_APPDIRECTORY", "config"))
		s.Origins["rules"] = runtimeOrigin
		watchesRoot := v.is("RUNTIME_WATCH_ROOT", true)
		folder.Optional = watchesRoot
		folder.Siblings = watchesRoot && v.text("RUNTIME_SUBDIRECTORY", "") != ""
	}
	if v.is("GRPC_SERVER_USE_TLS", false) {
		v.serverTLS(s)
	}
	return s, folder
}

func (v *variables) serverTLS(s *settings.Settings) {
	read := func(setting, variable string) string {
		s.Origins[setting] = variable
		return v.text(variable, "")
	}
	s.TLSCert = read("tls-cert", "GRPC_SERVER_TLS_CERT")
	s.TLSKey = read("tls-key", "GRPC_SERVER_TLS_KEY")
	s.ClientCA = read("client-ca", "GRPC_CLIENT_TLS_CACERT")
	v.expect(s.TLSCert != "", "GRPC_SERVER_TLS_CERT", "a PEM file, since GRPC_SERVER_USE_TLS is set")
	v.warnUnless(s.ClientCA != "" || v.text("GRPC_CLIENT_TLS_SAN", "") == "", "GRPC_CLIENT_TLS_CACERT", "a PEM file; without it, GRPC_CLIENT_TLS_SAN is not checked and any client may call")
	if s.ClientCA != "" {
		s.ClientCerts = "require"
	}
}

// HasLimitSource reports whether the environment says where Envoy's service finds its limits. Without such a variable
// that service limits nothing.
func HasLimitSource(env settings.Env) bool {
	isSet := func(name string) bool { return env.Get(name) != "" }
	return slices.ContainsFunc([]string{"RUNTIME_ROOT", "RUNTIME_SUBDIRECTORY", "RUNTIME_APPDIRECTORY", "RUNTIME_WATCH_ROOT"}, isSet) ||
		strings.EqualFold(env.Get("CONFIG_TYPE"), "GRPC_XDS_SOTW")
}

// mode reads the variables that correspond to none of ringlimit's settings.
func (v *variables) mode() *mode {
	m := &mode{
		envoy:       v.answers(),
		grpcConfig:  grpcfront.Config{MaxAge: v.duration("GRPC_MAX_CONNECTION_AGE", 24*time.Hour), MaxAgeGrace: v.duration("GRPC_MAX_CONNECTION_AGE_GRACE", time.Hour)},
		socket:      v.text("GRPC_UDS", ""),
		clientName:  v.text("GRPC_CLIENT_TLS_SAN", ""),
		debug:       net.JoinHostPort(strings.Trim(v.text("DEBUG_HOST", "0.0.0.0"), "[]"), strconv.Itoa(v.integer("DEBUG_PORT", 6070))),
		startEmpty:  v.is("FORCE_START_WITHOUT_INITIAL_CONFIG", false),
		needsDomain: v.is("HEALTHY_WITH_AT_LEAST_ONE_CONFIG_LOADED", false),

		waitsForCluster: v.is("RINGLIMIT_WAIT_FOR_CLUSTER", true),
	}
	if !v.is("DISABLE_STATS", false) {
		v.metrics(m)
	}
	if !strings.EqualFold(v.text("CONFIG_TYPE", "FILE"), "FILE") {
		v.controlPlane(m)
	}
	return m
}

func (v *variables) answers() envoyfront.Config {
	cfg := envoyfront.Config{
		Shadow:    v.is("SHADOW_MODE", false),
		Quota:     v.is("QUOTA_MODE", false),
		Metadata:  v.is("RESPONSE_DYNAMIC_METADATA", false),
		Uncharged: v.is("STOP_CACHE_KEY_INCREMENT_WHEN_OVERLIMIT", false),
		Stats:     stats.New(v.ratio("NEAR_LIMIT_RATIO", stats.DefaultNear)),

		CalendarMonth:  v.is("USE_CALENDAR_MONTH_RATE_LIMIT", false),
		QuotaGroups:    v.is("RINGLIMIT_QUOTA_GROUPS", false),
		PerUnitHeaders: v.is("LIMIT_PER_UNIT_HEADERS_ENABLED", false),
	}
	cfg.Stats.SanitizeDots = v.is("SANITIZE_DESCRIPTOR_METRIC_DOTS", false)
	if kind := v.choice("RINGLIMIT_OVERDRAFT", "auto", "always", "never"); kind != "auto" {
		cfg.Overdraft = descriptor.Overdraft(kind)
	}
	if v.is("LIMIT_RESPONSE_HEADERS_ENABLED", false) {
		cfg.Headers = v.headers("LIMIT_")
	}
	if v.is("LIMIT_REQUEST_HEADERS_ENABLED", false) {
		cfg.RequestHeaders = v.headers("LIMIT_REQUEST_")
	}
	return cfg
}

func (v *variables) headers(prefix string) *envoyfront.Headers {
	return &envoyfront.Headers{
		Limit:     v.text(prefix+"LIMIT_HEADER", "RateLimit-Limit"),
		Remaining: v.text(prefix+"REMAINING_HEADER", "RateLimit-Remaining"),
		Reset:     v.text(prefix+"RESET_HEADER", "RateLimit-Reset"),
	}
}

func (v *variables) controlPlane(m *mode) {
	const prefix = "CONFIG_GRPC_XDS_"
	m.xds = &xds.Client{
		Server: v.text(prefix+"SERVER_URL", "localhost:18000"), NodeID: v.text(prefix+"NODE_ID", "default"),
		Metadata: v.pairs(prefix + "NODE_METADATA"), Headers: v.pairs(prefix + "CLIENT_ADDITIONAL_HEADERS"),

		MaxMessage:   v.integer("XDS_CLIENT_MAX_MSG_SIZE_IN_BYTES", 0),
		FirstPause:   v.duration("XDS_CLIENT_BACKOFF_INITIAL_INTERVAL", 0),
		LongestPause: v.duration("XDS_CLIENT_BACKOFF_MAX_INTERVAL", 0),
	}
	if v.is(prefix+"SERVER_USE_TLS", false) {
		m.xdsFiles = &tlsfile.Names{Cert: v.text(prefix+"CLIENT_TLS_CERT", ""), Key: v.text(prefix+"CLIENT_TLS_KEY", ""), CA: v.text(prefix+"SERVER_TLS_CACERT", "")}
		m.xdsName = v.text(prefix+"SERVER_TLS_SAN", "")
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

// loggers returns the main logger, and one for changes of limits, which are logged whatever LOG_LEVEL says.
func (v *variables) loggers(w io.Writer) (log, audit *slog.Logger) {
	level, known := logLevels[strings.ToLower(v.text("LOG_LEVEL", "warn"))]
	v.expect(known, "LOG_LEVEL", "debug, info, warn or error")
	format := strings.ToLower(v.text("LOG_FORMAT", "text"))
	return serviceLogger(w, format, level), serviceLogger(w, format, slog.LevelInfo)
}

func serviceLogger(w io.Writer, format string, level slog.Level) *slog.Logger {
	return logqueue.NewLogger(w, func(w io.Writer) slog.Handler { return serviceHandler(w, format, level) })
}

func serviceHandler(w io.Writer, format string, level slog.Level) slog.Handler {
	if format != "json" { // the service takes any other word for text
		return slog.NewTextHandler(w, &slog.HandlerOptions{Level: level})
	}
	return slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if level, ok := a.Value.Any().(slog.Level); ok {
			return slog.String(a.Key, levelNames[level])
		}
		return slog.Attr{Key: cmp.Or(logFields[a.Key], a.Key), Value: a.Value}
	}})
}
