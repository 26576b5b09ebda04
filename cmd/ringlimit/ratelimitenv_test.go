package main

import (
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const oneAYear = "{domain: web, descriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: 1}}]}"

func TestCommandLine(t *testing.T) {
	for _, c := range []struct{ argv, variable, want string }{
		{"/bin/ringlimit serve", "RUNTIME_ROOT=/data", "serve"},
		{"/bin/ratelimit --x", "", "ratelimit --x"},
		{"/bin/ringlimit-entrypoint", "", "serve"},
		{"/bin/ringlimit-entrypoint", "REDIS_URL=shared:6379", "serve"},
		{"/bin/ringlimit-entrypoint version", "", "version"},
		{"/bin/ringlimit-entrypoint ringlimit dev", "", "dev"},
		{"/bin/ringlimit-entrypoint /bin/ringlimit members", "RUNTIME_ROOT=/data", "members"},
		{"/bin/ringlimit-entrypoint /bin/ratelimit", "", "ratelimit"},
		{"/bin/ringlimit-entrypoint", "RUNTIME_SUBDIRECTORY=ratelimit", "ratelimit"},
		{"/bin/ringlimit-entrypoint", "RUNTIME_WATCH_ROOT=false", "ratelimit"},
		{"/bin/ringlimit-entrypoint", "RUNTIME_ROOT=/data RINGLIMIT_RULES=/rules.yaml", "serve"},
		{"/bin/ringlimit-entrypoint", "RUNTIME_ROOT=/data RINGLIMIT_CONFIG=/ringlimit.yaml", "serve"},
		{"/bin/ringlimit-entrypoint --x=y", "CONFIG_TYPE=GRPC_XDS_SOTW", "ratelimit --x=y"},
	} {
		if got := strings.Join(commandLine(strings.Fields(c.argv), environment(strings.Fields(c.variable)...)), " "); got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.variable, c.argv, got, c.want)
		}
	}
}

func TestEntryPointRunsOtherPrograms(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	wrapper := filepath.Join(dir, "wrapper")
	for _, path := range []string{wrapper, filepath.Join(dir, "ringlimit")} {
		if err := os.WriteFile(path, nil, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		argv []string
		want string
	}{
		{[]string{entryPoint, "wrapper", "ringlimit", "serve"}, wrapper},
		{[]string{entryPoint, wrapper}, wrapper},
		{[]string{entryPoint, "ringlimit", "serve"}, ""},
		{[]string{entryPoint, "version"}, ""},
		{[]string{entryPoint}, ""},
		{[]string{"ringlimit", "wrapper"}, ""},
	} {
		got := otherProgram(c.argv)
		if got != c.want {
			t.Errorf("%q: got %q, want %q", c.argv, got, c.want)
		}
	}
}

func TestServiceArguments(t *testing.T) {
	c := new(command)
	help, ignored := c.serviceArguments(strings.Fields("-host x --quota=y --output json --output=file --output"))
	if help || ignored != 5 || c.out.format != jsonFormat {
		t.Errorf("help %v, %d ignored, format %q", help, ignored, c.out.format)
	}
}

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
		v.standIn()
		v.settings()
		v.traces()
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
	v := &variables{env: environment(environ...)}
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
	expectCalls(t, at, "200", "200")

	if err := os.MkdirAll(root+"/limits/config", 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, root+"/limits/notes.txt", "not limits")
	writeFile(t, root+"/limits/config.yaml", oneAYear)
	writeFile(t, root+"/limits/config/other.yaml", "domain: other")
	if err := os.Symlink("nowhere", root+"/limits/config/.#other.yaml"); err != nil {
		t.Fatal(err)
	}
	awaitPage(t, at.Admin+"/v1/domains/web", "^200")
	awaitPage(t, at.Admin+"/v1/domains/other", "^200")
	expectCalls(t, at, "200", "429")

	if err := os.Rename(root+"/limits", root+"/gone"); err != nil {
		t.Fatal(err)
	}
	awaitPage(t, at.Admin+"/metrics", "ratelimit_service_config_load_error [1-9]")
	expectCalls(t, at, "429")
}

func TestRatelimitStartsBesideABackupOfItsFolder(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, dir := range []string{"/limits/config", "/limits/config.bak"} {
		if err := os.MkdirAll(root+dir, 0o700); err != nil {
			t.Fatal(err)
		}
		writeFile(t, root+dir+"/web.yaml", oneAYear)
	}
	expectCalls(t, replica(t, "RUNTIME_ROOT="+root, "RUNTIME_SUBDIRECTORY=limits"), "200", "429")
}

func TestLostFolderIsAnErrorBesideOtherFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "config")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, dir+".yaml", "domain: other")
	writeFile(t, dir+"/web.yaml", oneAYear)
	source := ruleSource{name: dir, folder: &folderOptions{namesakes: true, awaited: true}}
	if _, err := source.load(); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := source.load(); err == nil {
		t.Error("a lost volume removes its limits")
	}
}

func TestFolderOfDanglingLinksIsAnError(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("..data/web.yaml", filepath.Join(dir, "web.yaml")); err != nil {
		t.Fatal(err)
	}
	if _, err := (ruleSource{name: dir, folder: new(folderOptions)}).load(); err == nil {
		t.Error("a lost volume reads as a folder without limits")
	}
}
