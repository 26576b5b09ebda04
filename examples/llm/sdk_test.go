package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/examples/llm/fakemodel"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

var runSDKs = flag.Bool("sdks", false, "run test_sdks.py; needs envoy and the packages of requirements.txt on the PATH")

// testCustomers is the number of customers that the Python tests can use. Their API keys are key-0, key-1 and so on.
const testCustomers = 200

// A ledger returns the tokens that a customer has used or holds this month.
type ledger func(ctx context.Context, customer string) (int64, error)

func (l ledger) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	used, err := l(r.Context(), r.FormValue("customer"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	fmt.Fprint(w, used)
}

func serve(t *testing.T, handler http.Handler) *httptest.Server {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSDKs(t *testing.T) {
	if !*runSDKs {
		t.Skip("needs -sdks; see .ci/steps/llm")
	}
	for i := range testCustomers {
		customers[fmt.Sprint("key-", i)] = fmt.Sprint("customer-", i)
	}
	model := serve(t, requireModelKey(fakemodel.Handler()))
	example, limiter := startGateway(t, model)
	exampleLedger := func(ctx context.Context, customer string) (int64, error) { return monthlyUsage(ctx, limiter, customer) }
	envoyURL, envoyLedger := startEnvoy(t, model)

	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	pytest := exec.CommandContext(ctx, "pytest", "-q", "--tb=short", "-p", "no:cacheprovider", "test_sdks.py")
	pytest.Env = []string{ // nothing else, so that the SDKs find no real keys or proxies
		"PYTHONDONTWRITEBYTECODE=1",
		"EXAMPLE_URL=" + example.URL,
		"EXAMPLE_LEDGER=" + serve(t, ledger(exampleLedger)).URL,
		"ENVOY_URL=" + envoyURL,
		"ENVOY_LEDGER=" + serve(t, envoyLedger).URL,
	}
	output, err := pytest.CombinedOutput()
	t.Logf("%s", output)
	must(t, err)
}

// requireModelKey rejects a call unless it has the gateway's key in the API's header, and no other key.
func requireModelKey(model http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		want := "Bearer " + modelKey
		if r.URL.Path == "/v1/messages" {
			want = modelKey
		}
		keys := slices.Concat(r.Header.Values("Authorization"), r.Header.Values("X-Api-Key"))
		if !slices.Equal(keys, []string{want}) {
			http.Error(w, fmt.Sprintf("the model received the keys %q", keys), http.StatusForbidden)
			return
		}
		model.ServeHTTP(w, r)
	})
}

// startEnvoy runs the recipe with one ringlimit node, on a loopback address of its own.
func startEnvoy(t *testing.T, model *httptest.Server) (url string, used ledger) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("envoy")))
	host := fmt.Sprintf("127.%d.%d.1", 1+rand.N(254), rand.N(256))
	_, modelPort, _ := net.SplitHostPort(model.Listener.Addr().String())
	var credentials strings.Builder
	for key, customer := range customers {
		fmt.Fprintf(&credentials, "{key: %s, client: %s}, ", key, customer)
	}
	edit(t, filepath.Join(dir, "envoy.yaml"),
		"127.0.0.1, port_value: 8000", "127.0.0.1, port_value: "+modelPort,
		"127.0.0.1", host,
		"{key: alice, client: alice}, {key: bob, client: bob}", credentials.String(),
		"usage.lua}", filepath.Join(dir, "usage.lua")+"}")
	if now := time.Now().UTC(); now.Add(time.Hour).Month() != now.Month() {
		// The month must not end during the test. In Tokyo the next month has already begun.
		edit(t, filepath.Join(dir, "config/limits.yaml"), "window: month", "window: month, timezone: Asia/Tokyo")
	}

	program, err := launch.Build(t.Context(), ".", filepath.Join(dir, "ratelimit"))
	must(t, err)
	var group launch.Group
	t.Cleanup(group.Kill)
	start := func(command launch.Command, url string, status int) {
		p, err := group.Launch(command)
		must(t, err)
		must(t, p.AwaitStatus(t.Context(), url, status))
		t.Cleanup(func() {
			if t.Failed() {
				t.Log(&p.Stderr)
			}
		})
	}
	node := launch.Command{Args: []string{program}, Env: launch.ServiceEnv(dir, host)}.
		With("RINGLIMIT_SERVICE=none", "RINGLIMIT_MAX_RETRY_WAIT=2m", "RINGLIMIT_DEADLINE=900ms", "RINGLIMIT_ENVOY_DEADLINE=900ms")
	start(node, "http://"+host+":8080/healthcheck?serving", http.StatusOK)
	envoy := []string{"envoy", "--disable-hot-restart", "--concurrency", "1", "-l", "warning", "-c", filepath.Join(dir, "envoy.yaml")}
	url = "http://" + host + ":10000"
	start(launch.Command{Args: envoy, Env: []string{"MODEL_API_KEY=" + modelKey}}, url, http.StatusNotFound)
	return url, func(_ context.Context, customer string) (int64, error) { return envoyUsage(host, customer) }
}

func envoyUsage(host, customer string) (int64, error) {
	peek := fmt.Sprintf(`{"domain":"llm","descriptors":[{"entries":[{"key":"tokens","value":%q}],"hitsAddend":0}]}`, customer)
	response, err := http.Post("http://"+host+":8080/json", "application/json", strings.NewReader(peek))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var answer struct {
		Statuses [1]struct{ LimitRemaining int64 }
	}
	err = json.NewDecoder(response.Body).Decode(&answer)
	return monthlyLimit - answer.Statuses[0].LimitRemaining, err
}

// edit replaces each old text in a file with the new text that follows it.
func edit(t *testing.T, file string, oldAndNew ...string) {
	text, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, []byte(strings.NewReplacer(oldAndNew...).Replace(string(text))), 0o600))
}
