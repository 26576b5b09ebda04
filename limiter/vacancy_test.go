package limiter

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/server/settings"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/membership"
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
	rl := &Limiter{checker: e.node, defaults: defaultOptions(""), embedded: e}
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
	verdict, err := rl.Allow(t.Context(), "once", 1, time.Hour, "ann")
	if err != nil {
		t.Fatal(err)
	}
	return verdict.Allowed
}

// awaitOwner waits until a Limiter serves beside an owner that did not start before the given time.
func awaitOwner(t *testing.T, rl *Limiter, since time.Time) membership.Member {
	t.Helper()
	isNew := func(m membership.Member) bool { return m.Owns() && int64(m.Boot) >= since.UnixNano() }
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		members := rl.Node().Members()
		if i := slices.IndexFunc(members, isNew); i >= 0 && rl.Node().Serving() == nil {
			return members[i]
		}
	}
	t.Fatalf("no new owner among %+v", rl.Node().Members())
	return membership.Member{}
}

func TestASecondOpenSharesTheLimitsAndOutlivesTheFirst(t *testing.T) {
	t.Parallel()
	var host sharedHost
	began := time.Now()
	first := host.mustOpen(t)
	second := host.mustOpen(t)
	awaitOwner(t, second, began)
	if !allowsOnce(t, first) || allowsOnce(t, second) || len(second.Node().Members()) != 2 {
		t.Errorf("the limit is not shared among %+v", second.Node().Members())
	}

	began = time.Now()
	mustClose(t, first)
	if owner := awaitOwner(t, second, began); owner.Gossip != host.gossip {
		t.Errorf("the new owner is at %s instead of %s", owner.Gossip, host.gossip)
	}
}

func TestAServiceOwnsCountersAlthoughAForwarderHasItsPorts(t *testing.T) {
	longtest.Skip(t) // both starts wait 10 seconds for an owner
	t.Parallel()
	var host sharedHost
	began := time.Now()
	worker := host.mustOpen(t, "RINGLIMIT_OWNER=false", "RINGLIMIT_JOIN=127.0.0.1:1")
	service := host.mustOpen(t, "RINGLIMIT_EXPECT=1")
	awaitOwner(t, worker, began)
	awaitOwner(t, service, began)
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
