package node

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ringlimit/ringlimit/front/httpfront"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

// Whom the middleware refuses without asking for a limit is counted, from 0.
func TestUnidentifiedIsCounted(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		cfg, registry := newMemory().config(t, 0, nil), meter.NewRegistry()
		cfg.Registry = registry
		identity, err := httpfront.NewIdentity(httpfront.IdentityConfig{Key: []string{"header:X-API-Key"}})
		if err != nil {
			t.Fatal(err)
		}
		cfg.Identity = identity
		n := start(t, cfg)
		defer stop(t, n)
		for want := range 3 {
			if got := unidentified(t, registry); len(got) != len(gate.UnidentifiedReasons()) || got["missing"] != float64(want) {
				t.Errorf("%v, want %d missing", got, want)
			}
			w := httptest.NewRecorder()
			n.Middleware(http.NotFoundHandler()).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
			if w.Code != http.StatusTooManyRequests {
				t.Errorf("%d", w.Code)
			}
		}
	})
}

func unidentified(t *testing.T, g meter.Gatherer) map[string]float64 {
	t.Helper()
	families, err := g.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]float64{}
	for _, f := range families {
		if f.GetName() != "ringlimit_unidentified_total" {
			continue
		}
		for _, m := range f.GetMetric() {
			counts[m.GetLabel()[0].GetValue()] = m.GetCounter().GetValue()
		}
	}
	return counts
}
