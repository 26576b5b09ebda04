package envoy

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/server/settings"
)

// supportedVariables are the variables of Envoy's service that ringlimit acts on, except those of mogrifiers.
var supportedVariables = strings.Fields(`
	HOST PORT DEBUG_HOST DEBUG_PORT LOG_LEVEL LOG_FORMAT
	GRPC_HOST GRPC_PORT GRPC_UDS GRPC_MAX_CONNECTION_AGE GRPC_MAX_CONNECTION_AGE_GRACE
	GRPC_SERVER_USE_TLS GRPC_SERVER_TLS_CERT GRPC_SERVER_TLS_KEY GRPC_CLIENT_TLS_CACERT GRPC_CLIENT_TLS_SAN
	RUNTIME_ROOT RUNTIME_SUBDIRECTORY RUNTIME_APPDIRECTORY RUNTIME_IGNOREDOTFILES RUNTIME_WATCH_ROOT MERGE_DOMAIN_CONFIG
	CONFIG_TYPE FORCE_START_WITHOUT_INITIAL_CONFIG HEALTHY_WITH_AT_LEAST_ONE_CONFIG_LOADED
	CONFIG_GRPC_XDS_NODE_ID CONFIG_GRPC_XDS_NODE_METADATA CONFIG_GRPC_XDS_SERVER_URL CONFIG_GRPC_XDS_CLIENT_ADDITIONAL_HEADERS
	CONFIG_GRPC_XDS_SERVER_USE_TLS CONFIG_GRPC_XDS_CLIENT_TLS_CERT CONFIG_GRPC_XDS_CLIENT_TLS_KEY
	CONFIG_GRPC_XDS_SERVER_TLS_CACERT CONFIG_GRPC_XDS_SERVER_TLS_SAN
	XDS_CLIENT_MAX_MSG_SIZE_IN_BYTES XDS_CLIENT_BACKOFF_INITIAL_INTERVAL XDS_CLIENT_BACKOFF_MAX_INTERVAL
	SHADOW_MODE QUOTA_MODE RESPONSE_DYNAMIC_METADATA STOP_CACHE_KEY_INCREMENT_WHEN_OVERLIMIT USE_CALENDAR_MONTH_RATE_LIMIT
	LIMIT_RESPONSE_HEADERS_ENABLED LIMIT_LIMIT_HEADER LIMIT_REMAINING_HEADER LIMIT_RESET_HEADER LIMIT_PER_UNIT_HEADERS_ENABLED
	LIMIT_REQUEST_HEADERS_ENABLED LIMIT_REQUEST_LIMIT_HEADER LIMIT_REQUEST_REMAINING_HEADER LIMIT_REQUEST_RESET_HEADER
	DISABLE_STATS NEAR_LIMIT_RATIO SANITIZE_DESCRIPTOR_METRIC_DOTS STATS_FLUSH_INTERVAL EXTRA_TAGS
	USE_STATSD STATSD_HOST STATSD_PORT STATSD_PROTOCOL USE_DOG_STATSD USE_DOG_STATSD_MOGRIFIERS
	USE_PROMETHEUS PROMETHEUS_ADDR PROMETHEUS_PATH PROMETHEUS_MAPPER_YAML PROMETHEUS_RESPONSE_TIME_AS_MILLISECONDS
	TRACING_ENABLED TRACING_SAMPLING_RATE TRACING_EXPORTER_PROTOCOL
	TRACING_SERVICE_NAME TRACING_SERVICE_NAMESPACE TRACING_SERVICE_INSTANCE_ID
`)

var (
	// storeVariable matches the variables about Redis, Memcached and the cache in front of them.
	storeVariable = regexp.MustCompile(`^(REDIS|MEMCACHED?|BACKEND|CACHE|LOCAL_CACHE|EXPIRATION)_`)
	// serviceVariable matches the other names that look like those of the service, including ones it may add.
	serviceVariable = regexp.MustCompile(`^(CONFIG|DEBUG|DISABLE|DOG_STATSD|ENABLE|EXTRA|FORCE_START|GOSTATS|GRPC|HEALTHY|LOG|MERGE|` +
		`PROMETHEUS|RESPONSE|RUNTIME|SANITIZE|STATSD?|STOP|TRACING|USE|XDS)_|(^|_)((RATE|OVER)?LIMITS?|DESCRIPTORS?|HITS|QUOTA|SHADOW)(_|$)`)
	// libraryVariable matches the variables that the gRPC library reads by itself.
	libraryVariable = regexp.MustCompile(`^GRPC_(GO_|XDS_|EXPERIMENTAL_|BINARY_LOG_|ENFORCE_ALPN_)`)
)

// warn logs the warnings about values, and the names of the variables in environ that look like those of Envoy's
// service but have no effect. It leaves out their values, which may be passwords.
func (v *variables) warn(log *slog.Logger, environ []string) {
	for _, warning := range v.warnings {
		log.Warn(warning)
	}
	var store, other []string
	for _, name := range v.unsupported(environ) {
		switch {
		case storeVariable.MatchString(name):
			store = append(store, name)
		case serviceVariable.MatchString(name):
			other = append(other, name)
		}
	}
	if len(store) > 0 {
		log.Warn("these variables have no effect, because ringlimit uses neither Redis nor Memcached; they can be removed", "variables", strings.Join(store, ","))
	}
	if len(other) > 0 {
		log.Warn("these variables look like settings of Envoy's rate limit service, but have no effect in ringlimit", "variables", strings.Join(other, ","))
	}
}

// unsupported returns the sorted names of the variables that a user has set and nothing reads.
func (v *variables) unsupported(environ []string) (names []string) {
	supported := slices.Clone(supportedVariables)
	for _, prefix := range v.mogrifierPrefixes() {
		supported = append(supported, prefix+"PATTERN", prefix+"NAME", prefix+"TAGS")
	}
	for _, variable := range environ {
		name, _, _ := strings.Cut(variable, "=")
		read := slices.Contains(supported, name) || libraryVariable.MatchString(name) ||
			strings.HasPrefix(name, "RINGLIMIT_") || strings.HasPrefix(name, "OTEL_")
		if !read && v.text(name, "") != "" && !settings.IsServiceLink(variable) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
