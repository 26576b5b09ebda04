package node

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/owner/disk"
)

// A door of a node that has left says that another one may be asked: it is no fault
// of the program, and is not logged as one.
func TestDoorsOfANodeThatHasLeft(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		var log strings.Builder
		cfg := newMemory().config(t, 0, parseRules(t, `tiers: {default: [{name: all, algorithm: fixed_window, limit: 5, window: 1h}]}`))
		cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
		n := start(t, cfg)
		stop(t, n)
		served := n.Middleware(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("it lets a request pass") }))
		w := httptest.NewRecorder()
		if served.ServeHTTP(w, httptest.NewRequest("GET", "/", nil)); w.Code != http.StatusServiceUnavailable || log.Len() > 0 {
			t.Errorf("Middleware: %d %s; logged %q", w.Code, w.Body, &log)
		}
		if p := respond.ProblemOf(fmt.Errorf("a refund: %w", forward.ErrLeft)); p.Status != http.StatusServiceUnavailable {
			t.Errorf("forward.ErrLeft is a %d", p.Status)
		}
	})
}

// Two nodes leave, one after the other, and their disks fail. What the first had, the second has;
// what that one cannot write is lost.
func TestLeaveSaysWhatIsNotOnDisk(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		configs := lasting(t, newMemory(), 2, parseRules(t, handoverRules))
		nodes := startAll(t, configs...)
		settle(t, nodes...)
		useUp(t, nodes)
		time.Sleep(2 * time.Second) // they remember each other
		for _, cfg := range configs {
			counters := filepath.Join(cfg.DataDir, "counters")
			if err := errors.Join(os.RemoveAll(counters), os.WriteFile(counters, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		for i := range nodes {
			err := nodes[i].Leave(t.Context())
			missing, isMissing := errors.AsType[*disk.MissingError](err)
			if last := i == 1; isMissing != last || last && missing.Counters != manyKeys {
				t.Errorf("%s leaves: %v, want %d counters to be missing at the last one only", nodes[i].Name(), err, manyKeys)
			}
		}
		if nodes[0].files.List().Has("node-0") || !nodes[1].files.List().Has("node-1") {
			t.Errorf("the first remembers %v and gave everything away, the last %v", nodes[0].files.List(), nodes[1].files.List())
		}
		time.Sleep(lingering)
	})
}
