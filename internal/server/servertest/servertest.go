// Package servertest has helpers for the tests of the server and the command.
package servertest

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// Buffer can be read while a process writes to it.
type Buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *Buffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *Buffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// WriteFile writes a file that only its owner can read.
func WriteFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// SavedAs returns a text as editors on Windows save it.
func SavedAs(text string) map[string]string {
	var little, big strings.Builder
	for _, c := range "\ufeff" + text {
		little.Write([]byte{byte(c), byte(c >> 8)})
		big.Write([]byte{byte(c >> 8), byte(c)})
	}
	return map[string]string{"with a mark": "\ufeff" + text, "UTF-16LE": little.String(), "UTF-16BE": big.String()}
}

// FreeAddress returns a free loopback address, which the system gives to no other listener.
func FreeAddress(t *testing.T) string {
	t.Helper()
	addresses, err := launch.FreeAddresses(1)
	if err != nil {
		t.Fatal(err)
	}
	return addresses[0]
}

// Environment is like os.LookupEnv for variables written as NAME=value. Later ones override earlier ones.
func Environment(vars ...string) func(name string) (string, bool) {
	return func(name string) (string, bool) {
		for _, v := range slices.Backward(vars) {
			if value, ok := strings.CutPrefix(v, name+"="); ok {
				return value, true
			}
		}
		return "", false
	}
}

// Page sends a GET to host:port/path, and returns the status and body of the response.
func Page(t *testing.T, url, body string) string {
	t.Helper()
	r, _ := http.NewRequest(http.MethodGet, "http://"+url, strings.NewReader(body))
	r.Close = true
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return resp.Status + " " + string(text)
}

// AwaitPage waits until the result of Page matches a regular expression.
func AwaitPage(t *testing.T, url, want string) {
	t.Helper()
	ticker := time.NewTicker(50 * time.Millisecond)
	defer ticker.Stop()
	for began := time.Now(); !regexp.MustCompile(want).MatchString(Page(t, url, "")); <-ticker.C {
		if time.Since(began) > 30*time.Second {
			t.Fatalf("%s does not show %s, but %.2000s", url, want, Page(t, url, ""))
		}
	}
}

// ExpectCalls calls /json of Envoy mode once for each expected HTTP status, as a user whom Mount limits.
func ExpectCalls(t *testing.T, address string, statuses ...string) {
	t.Helper()
	for _, want := range statuses {
		if got := Page(t, address+"/json", `{"domain":"web","descriptors":[{"entries":[{"key":"user","value":"ann"}]}]}`); !strings.HasPrefix(got, want) {
			t.Fatalf("%s, want %s", got, want)
		}
	}
}

// Mount writes a limit of so many requests a year into root/config, as Kubernetes writes a ConfigMap.
func Mount(t *testing.T, root, requests string) {
	t.Helper()
	dir := filepath.Join(root, "config")
	version := filepath.Join(dir, ".."+requests)
	err := os.MkdirAll(version, 0o700)
	WriteFile(t, version+"/web.yaml", "{domain: web, descriptors: [{key: user, rate_limit: {unit: year, requests_per_unit: "+requests+"}}]}")
	if err := errors.Join(err, os.Symlink(version, dir+"/..next"), os.Rename(dir+"/..next", dir+"/..data")); err != nil {
		t.Fatal(err)
	}
	_ = os.Symlink("..data/web.yaml", dir+"/web.yaml") // it is there from the second time on
}

// CollectTraces starts a collector of traces, points the environment to it, and returns what it receives.
func CollectTraces(t *testing.T) *Buffer {
	got := new(Buffer)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(got, r.Body) }))
	t.Cleanup(collector.Close)
	t.Setenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", collector.URL)
	return got
}

// EnvoyVariables returns the variables for a replica in Envoy mode on free loopback ports, followed by more.
func EnvoyVariables(more ...string) []string {
	return append([]string{
		"HOST=127.0.0.1", "PORT=0", "GRPC_HOST=127.0.0.1", "GRPC_PORT=0", "DEBUG_HOST=127.0.0.1", "DEBUG_PORT=0", "USE_STATSD=false", "REDIS_URL=none",
		"RINGLIMIT_ADMIN=127.0.0.1:0", "RINGLIMIT_SHUTDOWN_DELAY=0s", "RINGLIMIT_DEADLINE=5s", "RINGLIMIT_ENVOY_DEADLINE=5s",
	}, more...)
}
