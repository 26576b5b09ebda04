package limiter

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
)

// A sharedHost starts processes that have the same default ports. Those are the free ports that the first process got,
// because other tests may be using 7702 and 7703.
type sharedHost struct{ peer, gossip string }

func (h *sharedHost) open(t *testing.T, environ ...string) (*Limiter, error) {
	t.Helper()
	s := settings.Default()
	environ = append(environ, "RINGLIMIT_NAME=app", "RINGLIMIT_ADVERTISE=127.0.0.1", "RINGLIMIT_SECRET="+secret, "RINGLIMIT_DEADLINE=30s", "RINGLIMIT_DRAIN_TIMEOUT=1m")
	if _, err := s.LoadEmbedded(environ); err != nil {
		t.Fatal(err)
	}
	s.Peer, s.Gossip = "127.0.0.1:0", "127.0.0.1:0"
	if h.peer != "" {
		s.Peer, s.Gossip = h.peer, h.gossip
	}
	e, err := startInstance(t.Context(), s, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	if h.peer == "" {
		h.peer, h.gossip = e.node.PeerAddr(), e.node.GossipAddr()
	}
	rl := &Limiter{backend: backend.Probe(e.node), defaults: defaultOptions(""), embedded: e}
	t.Cleanup(func() { mustClose(t, rl) })
	return rl, nil
}

func (h *sharedHost) mustOpen(t *testing.T, environ ...string) *Limiter {
	t.Helper()
	rl, err := h.open(t, environ...)
	if err != nil {
		t.Fatal(err)
	}
	return rl
}

func allowsOnce(t *testing.T, rl *Limiter) bool {
	t.Helper()
	verdict, err := rl.Policy("once", 1, time.Hour).Allow(t.Context(), "ann")
	if err != nil {
		t.Fatal(err)
	}
	return verdict.Allowed
}

func readinessOf(t *testing.T, rl *Limiter) (status int, text string) {
	t.Helper()
	response := httptest.NewRecorder()
	rl.Readiness().ServeHTTP(response, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/readyz", nil))
	return response.Code, response.Body.String()
}

func TestASecondOpenSharesTheLimitsAndTakesOver(t *testing.T) {
	t.Parallel()
	var host sharedHost
	first := host.mustOpen(t)
	second := host.mustOpen(t)
	if !allowsOnce(t, first) || allowsOnce(t, second) || len(second.embedded.node.Members()) != 2 {
		t.Errorf("the limit is not shared among %+v", second.embedded.node.Members())
	}
	if status, text := readinessOf(t, second); status != http.StatusOK {
		t.Errorf("the second process is not ready: %s", text)
	}
	mustClose(t, first)
	if allowsOnce(t, second) {
		t.Error("the counter is lost")
	}
}

// asClusterMember are the variables of a fixed cluster that has one member so far.
func asClusterMember(dataDir string) []string {
	return []string{dataDir, "RINGLIMIT_JOIN=127.0.0.1:1", "RINGLIMIT_EXPECT=1"}
}

func TestASecondProcessWithTheDataDirectoryOfAClusterMemberIsReadyOnlyAsAWorker(t *testing.T) {
	t.Parallel()
	var host sharedHost
	dataDir := "RINGLIMIT_DATA_DIR=" + t.TempDir()
	first := host.mustOpen(t, dataDir)
	second := host.mustOpen(t, asClusterMember(dataDir)...)
	if !allowsOnce(t, first) || allowsOnce(t, second) {
		t.Error("the limit is not shared")
	}
	if status, text := readinessOf(t, second); status != http.StatusServiceUnavailable || !strings.Contains(text, "stop the old process before") {
		t.Errorf("the second process answers with status %d: %s", status, text)
	}
	worker := host.mustOpen(t, dataDir, "RINGLIMIT_OWNER=false", "RINGLIMIT_JOIN="+host.gossip)
	if status, text := readinessOf(t, worker); status != http.StatusOK {
		t.Errorf("the worker is not ready: %s", text)
	}
}

func TestAServiceInheritsTheDataDirectoryOfAJob(t *testing.T) {
	t.Parallel()
	t.Run("alone", func(t *testing.T) {
		t.Parallel()
		testInheritance(t, func(dataDir string) []string { return []string{dataDir} })
	})
	t.Run("in a cluster", func(t *testing.T) {
		t.Parallel()
		testInheritance(t, asClusterMember)
	})
}

func testInheritance(t *testing.T, serviceVariables func(dataDir string) []string) {
	var host sharedHost
	dataDir := "RINGLIMIT_DATA_DIR=" + t.TempDir()
	job := host.mustOpen(t, dataDir)
	service := host.mustOpen(t, serviceVariables(dataDir)...)
	if !allowsOnce(t, service) {
		t.Error("the first request is denied")
	}
	mustClose(t, job)
	for end := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		status, text := readinessOf(t, service)
		if status == http.StatusOK {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("the service is not ready: %s", text)
		}
	}
	if allowsOnce(t, service) {
		t.Error("the counter is lost when the job ends")
	}
	mustClose(t, service)
	restarted := host.mustOpen(t, dataDir)
	if err := restarted.Node().Serving(); err != nil || allowsOnce(t, restarted) {
		t.Errorf("the counter is lost in a restart: %v", err)
	}
}

func TestAServiceOwnsCountersAlthoughAForwarderHasItsPorts(t *testing.T) {
	longtest.Skip(t) // the worker waits 10 seconds for an owner
	t.Parallel()
	var host sharedHost
	host.mustOpen(t, "RINGLIMIT_OWNER=false", "RINGLIMIT_JOIN=127.0.0.1:1")
	service := host.mustOpen(t, "RINGLIMIT_EXPECT=1")
	worker := host.mustOpen(t, "RINGLIMIT_OWNER=false", "RINGLIMIT_JOIN="+host.gossip)
	if !allowsOnce(t, service) || allowsOnce(t, worker) {
		t.Error("the limit is not shared")
	}
}

func TestAnExplicitPortThatIsTakenIsAnError(t *testing.T) {
	t.Parallel()
	var host sharedHost
	host.mustOpen(t)
	for _, variable := range []string{"RINGLIMIT_PEER=" + host.peer, "RINGLIMIT_GOSSIP=" + host.gossip} {
		if _, err := host.open(t, variable); err == nil || strings.Contains(err.Error(), "free ports") {
			t.Errorf("%s: the error is %v", variable, err)
		}
	}
}
