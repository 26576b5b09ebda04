package promlimit_test

import (
	"context"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/admin"
	"github.com/ringlimit/ringlimit/limiter"
	"github.com/ringlimit/ringlimit/promlimit"
	"github.com/ringlimit/ringlimit/ringlimittest"
	"github.com/ringlimit/ringlimit/rules"
)

func ExampleCollector() {
	rl, err := limiter.Open(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close()
	prometheus.MustRegister(promlimit.Collector(rl.Metrics()))
}

// A service without a /metrics of its own can serve its metrics on the admin handler.
func Example_admin() {
	rl, err := limiter.Open(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	defer rl.Close()
	handler := rl.Admin(prometheus.DefaultGatherer)
	log.Print(http.ListenAndServe("127.0.0.1:7704", handler))
}

func start(t *testing.T, name string) *ringlimit.Node {
	t.Helper()
	limits := rules.MustNew(rules.Tier("default", rules.PerHour("all", 10)))
	node, err := ringlimit.Start(t.Context(), ringlimit.Config{Name: name, Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Rules: limits})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Leave(context.Background()) })
	return node
}

// expectOnce checks that the handler serves each of the lines once.
func expectOnce(t *testing.T, handler http.Handler, lines ...string) string {
	t.Helper()
	r, w := httptest.NewRequest("GET", "http://localhost/metrics", nil), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:1"
	handler.ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		t.Fatalf("got %d %s", w.Code, w.Body)
	}
	for _, line := range lines {
		if n := strings.Count(w.Body.String(), "\n"+line+"\n"); n != 1 {
			t.Errorf("%s appears %d times", line, n)
		}
	}
	return w.Body.String()
}

func handlerFor(registry *prometheus.Registry) http.Handler {
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
}

func TestARegistryGetsTheCurrentValues(t *testing.T) {
	node, registry := start(t, "a"), prometheus.NewPedanticRegistry()
	registry.MustRegister(promlimit.Collector(node.Metrics()))
	if _, err := node.Check(t.Context(), ringlimit.Request{Key: "ann"}); err != nil {
		t.Fatal(err)
	}
	expectOnce(t, handlerFor(registry), "ringlimit_members 1", `ringlimit_disk_round_duration_seconds_bucket{le="8.192"} 0`,
		`ringlimit_checks_total{rule="default/all",source="owner",verdict="allowed"} 1`)
}

func TestSeveralNodesNeedALabel(t *testing.T) {
	a, b := start(t, "a"), start(t, "b")
	plain := prometheus.NewPedanticRegistry()
	plain.MustRegister(promlimit.Collector(a.Metrics()))
	if plain.Register(promlimit.Collector(b.Metrics())) == nil {
		t.Error("a registry took two nodes without a label")
	}

	labeled := prometheus.NewPedanticRegistry()
	for name, node := range map[string]*ringlimit.Node{"a": a, "b": b} {
		prometheus.WrapRegistererWith(prometheus.Labels{"node": name}, labeled).MustRegister(promlimit.Collector(node.Metrics()))
	}
	for _, handler := range []http.Handler{handlerFor(labeled), admin.Handler(a, admin.Config{Gatherer: labeled})} {
		expectOnce(t, handler, `ringlimit_members{node="a"} 1`, `ringlimit_members{node="b"} 1`)
	}
}

func TestANodeCanReplaceOneThatHasLeft(t *testing.T) {
	node, registry := start(t, "a"), prometheus.NewPedanticRegistry()
	collector := promlimit.Collector(node.Metrics())
	registry.MustRegister(collector)
	if err := node.Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	if body := expectOnce(t, handlerFor(registry)); body != "" {
		t.Errorf("a node that has left has these metrics:\n%s", body)
	}
	registry.Unregister(collector)
	registry.MustRegister(promlimit.Collector(start(t, "b").Metrics()))
	expectOnce(t, handlerFor(registry), "ringlimit_members 1")
}

func TestALimiterWithoutANodeHasNoMetrics(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(promlimit.Collector(limiter.New(ringlimittest.New(nil)).Metrics()))
	if body := expectOnce(t, handlerFor(registry)); body != "" {
		t.Errorf("got:\n%s", body)
	}
}
