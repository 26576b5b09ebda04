package limiter

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/promlimit"
	"github.com/ringlimit/ringlimit/ringlimittest"
)

func getLocally(t *testing.T, handler http.Handler, path string) *httptest.ResponseRecorder {
	t.Helper()
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost"+path, http.NoBody)
	r.RemoteAddr = "127.0.0.1:1234"
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, r)
	return w
}

// startUnjoined starts a node that does not wait for its cluster, as Open does for 10 seconds.
func startUnjoined(t *testing.T, cfg node.Config) *Limiter {
	t.Helper()
	cfg.Name, cfg.Peer, cfg.Gossip, cfg.JoinTimeout = "new", "127.0.0.1:0", "127.0.0.1:0", 1
	node, err := node.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Leave(t.Context()) })
	return &Limiter{embedded: &embeddedNode{node: node}}
}

func TestOnlyARefusalMakesANewInstanceUnready(t *testing.T) {
	old := mustOpen(t, "RINGLIMIT_NAME=old", "RINGLIMIT_PEER=127.0.0.1:0", "RINGLIMIT_GOSSIP=127.0.0.1:0", "RINGLIMIT_SECRET="+secret)
	refused := startUnjoined(t, node.Config{Join: []string{old.Node().GossipAddr()}, Secret: []byte("the secret after a change")})
	err := launch.Await(t.Context(), func(context.Context) error {
		if err := refused.Node().Ready(); !strings.Contains(err.Error(), "different secret;") {
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	response := getLocally(t, refused.Readiness(), "/readyz")
	expect(t, "with another secret", response.Code, http.StatusServiceUnavailable)
	expect(t, response.Body.String(), strings.Contains(response.Body.String(), "RINGLIMIT_OLD_SECRET"), true)

	refused.wasReady.Store(true)
	for name, rl := range map[string]*Limiter{
		"serving":              old,
		"ready before":         refused,
		"waiting for a quorum": startUnjoined(t, node.Config{Join: []string{"127.0.0.1:1"}, Expect: 3}),
		"without a node":       New(ringlimittest.New(nil)),
	} {
		expect(t, name, getLocally(t, rl.Readiness(), "/readyz").Code, http.StatusOK)
	}
}

func TestMetricsCanBeInTheDefaultRegistryToo(t *testing.T) {
	rl := mustOpen(t)
	collector := promlimit.Collector(rl.Metrics())
	prometheus.MustRegister(collector)
	defer prometheus.Unregister(collector)
	for name, handler := range map[string]http.Handler{"the service": promhttp.Handler(), "Admin": rl.Admin(prometheus.DefaultGatherer)} {
		body := getLocally(t, handler, "/metrics").Body.String()
		expect(t, name, strings.Count(body, "\nringlimit_members 1\n"), 1)
		expect(t, name, strings.Count(body, "\ngo_goroutines "), 1)
	}
}
