package envoy

import (
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ringlimit/ringlimit/internal/server/servertest"
	"github.com/ringlimit/ringlimit/internal/server/settings"
)

const oneAYear = "{domain: web, descriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: 1}}]}"

// The list by which warnings are left out has exactly the variables that are read.
func TestSupportedVariablesAreRead(t *testing.T) {
	read := map[string]bool{}
	for _, source := range []string{"FILE", "GRPC_XDS_SOTW"} {
		v := &variables{env: func(name string) (string, bool) {
			read[name] = true
			if name == "CONFIG_TYPE" {
				return source, true
			}
			if strings.HasSuffix(name, "_ENABLED") || strings.Contains(name, "USE_") {
				return "true", true
			}
			return "", false
		}}
		v.loggers(t.Output())
		v.mode()
		v.settings()
		v.traces()
	}
	for name := range read {
		for _, err := range settings.UnknownVariables([]string{name + "=x"}) {
			t.Error(err)
		}
	}
	maps.DeleteFunc(read, func(name string, _ bool) bool {
		return strings.HasPrefix(name, "RINGLIMIT_") || strings.HasPrefix(name, "DOG_STATSD_MOGRIFIER_")
	})
	got, want := slices.Sorted(maps.Keys(read)), slices.Sorted(slices.Values(supportedVariables))
	if !slices.Equal(got, want) {
		t.Errorf("read   %v\nlisted %v", got, want)
	}
}

func TestUnsupportedVariablesAreNamed(t *testing.T) {
	environ := strings.Fields(`REDIS_URL=secret REDIS_AUTH=secret BACKEND_TYPE=redis LIMIT_NEW_HEADER=secret USE_NEW_THING=secret
		DOG_STATSD_MOGRIFIER_OFF_NAME=secret DOG_STATSD_MOGRIFIER_ON_NAME=x USE_DOG_STATSD_MOGRIFIERS=on REDIS_EMPTY=
		PATH=/bin LOG_LEVEL=warn GRPC_GO_LOG_SEVERITY_LEVEL=info RINGLIMIT_ADDRESS_LIMIT=off OTEL_SPAN_LINK_COUNT_LIMIT=1
		REDIS_SERVICE_HOST=10.0.0.1 REDIS_SERVICE_PORT_REDIS=6379 REDIS_PORT=tcp://10.0.0.1:6379 RATELIMIT_PORT_8081_TCP_ADDR=10.0.0.2`)
	var log strings.Builder
	v := &variables{env: servertest.Environment(environ...)}
	v.warn(slog.New(slog.NewTextHandler(&log, nil)), environ)
	var got []string
	for line := range strings.Lines(log.String()) {
		_, names, _ := strings.Cut(strings.TrimSpace(line), "variables=")
		got = append(got, names)
	}
	want := []string{"BACKEND_TYPE,REDIS_AUTH,REDIS_URL", "DOG_STATSD_MOGRIFIER_OFF_NAME,LIMIT_NEW_HEADER,USE_NEW_THING"}
	if !slices.Equal(got, want) || strings.Contains(log.String(), "secret") {
		t.Error(log.String())
	}
}

func TestRatelimitStartsWhereTheServiceDoes(t *testing.T) {
	t.Parallel()
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	root := t.TempDir()
	at := replica(t, "RUNTIME_ROOT="+root, "RUNTIME_SUBDIRECTORY=limits", "LOG_FORMAT=plain", "NEAR_LIMIT_RATIO=80", "DEBUG_PORT=-1",
		"USE_PROMETHEUS=true", "PROMETHEUS_ADDR="+busy.Addr().String(), "PROMETHEUS_MAPPER_YAML="+root+"/absent.yaml", "GRPC_MAX_CONNECTION_AGE=-1s")
	servertest.ExpectCalls(t, at.HTTP, "200", "200")

	if err := os.MkdirAll(root+"/limits/config", 0o700); err != nil {
		t.Fatal(err)
	}
	servertest.WriteFile(t, root+"/limits/notes.txt", "not limits")
	servertest.WriteFile(t, root+"/limits/config.yaml", oneAYear)
	servertest.WriteFile(t, root+"/limits/config/other.yaml", "domain: other")
	if err := os.Symlink("nowhere", root+"/limits/config/.#other.yaml"); err != nil {
		t.Fatal(err)
	}
	servertest.AwaitPage(t, at.Admin+"/v1/domains/web", "^200")
	servertest.AwaitPage(t, at.Admin+"/v1/domains/other", "^200")
	servertest.ExpectCalls(t, at.HTTP, "200", "429")

	if err := os.Rename(root+"/limits", root+"/gone"); err != nil {
		t.Fatal(err)
	}
	servertest.AwaitPage(t, at.Admin+"/metrics", "ratelimit_service_config_load_error [1-9]")
	servertest.ExpectCalls(t, at.HTTP, "429")
}

func TestRatelimitStartsBesideABackupOfItsFolder(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, dir := range []string{"/limits/config", "/limits/config.bak"} {
		if err := os.MkdirAll(root+dir, 0o700); err != nil {
			t.Fatal(err)
		}
		servertest.WriteFile(t, root+dir+"/web.yaml", oneAYear)
	}
	servertest.ExpectCalls(t, replica(t, "RUNTIME_ROOT="+root, "RUNTIME_SUBDIRECTORY=limits").HTTP, "200", "429")
}
