package admin

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A testNode is a real node without ports.
type testNode struct {
	*node.Node
	log, audit syncBuffer // of the admin API
}

type syncBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

const testRules = `
tiers:
  default:
    - {name: m, algorithm: fixed_window, limit: 5, window: month}
    - {name: pool, by: [account], algorithm: fixed_window, limit: 50, window: month}
  pro: [{name: m, algorithm: fixed_window, limit: 7, window: month}]
`

func startNode(t *testing.T) *testNode { return startWith(t, testRules, node.Config{}) }

func startWith(t *testing.T, file string, cfg node.Config) *testNode {
	t.Helper()
	set, err := rules.Parse("rules.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	cfg.Name = "n1"
	cfg.NoPorts = true
	cfg.Rules = set
	cfg.Deadline = time.Minute
	cfg.Logger = slog.New(slog.DiscardHandler)
	n, err := node.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Leave(context.Background()) })
	return &testNode{Node: n}
}

// handler completes cfg, and returns the node's admin API.
func (n *testNode) handler(cfg Config) http.Handler {
	log, audit := slog.New(slog.NewTextHandler(&n.log, nil)), slog.New(slog.NewTextHandler(&n.audit, nil))
	cfg.Editor = NewEditor(func() (*node.Node, error) { return n.Node, nil }, log, audit)
	cfg.Identity, _ = httpfront.NewIdentity(httpfront.IdentityConfig{})
	cfg.Checker = n.Node
	cfg.Metrics = metrics
	return Handler(cfg)
}

// writes returns a function that reports whether the node has written anything since.
func (n *testNode) writes() func() bool {
	before := n.RulesETag()
	return func() bool { return n.RulesETag() != before }
}

// withoutNode returns an admin API that gets err in the place of its node.
func withoutNode(err error) http.Handler {
	discard := slog.New(slog.DiscardHandler)
	identity, _ := httpfront.NewIdentity(httpfront.IdentityConfig{})
	editor := NewEditor(func() (*node.Node, error) { return nil, err }, discard, discard)
	return Handler(Config{Editor: editor, Identity: identity, Checker: (*node.Node)(nil), Metrics: metrics})
}

var errJoining = front.NewProblem(http.StatusServiceUnavailable, "", "the node is joining its cluster")

// encoded returns a value as the body of a response.
func encoded(t *testing.T, value any) string {
	t.Helper()
	w := httptest.NewRecorder()
	if err := writeJSON(w, value); err != nil {
		t.Fatal(err)
	}
	return w.Body.String()
}

// call sends a request as from this machine. headers are "Name: value".
func call(h http.Handler, method, target, body string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, "http://127.0.0.1:7704"+target, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:5555"
	if method == "PUT" {
		r.Header.Set("Content-Type", "application/json")
	}
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		if name == "Host" {
			r.Host = value
			continue
		}
		if r.Header.Del(name); value != "" || strings.HasPrefix(name, "If-") {
			r.Header.Add(name, value)
		}
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

const token = "0123456789abcdef"

var metrics = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "metrics") })

func get200(t *testing.T, h http.Handler, target string) string {
	t.Helper()
	w := call(h, "GET", target, "")
	if w.Code != 200 {
		t.Errorf("%s: %d %s", target, w.Code, w.Body)
	}
	return w.Body.String()
}
