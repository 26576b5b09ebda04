package remote

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/client"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/observe/metrics"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// expectResults compares the series of ringlimit_remote_checks_total.
func expectResults(t *testing.T, m *metrics.Remote, answered, unanswered, rejected float64) {
	t.Helper()
	registry := meter.NewRegistry(m.All()...)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, family := range families {
		if family.GetName() != "ringlimit_remote_checks_total" {
			continue
		}
		for _, series := range family.GetMetric() {
			got[series.GetLabel()[0].GetValue()] = series.GetCounter().GetValue()
		}
	}
	want := map[string]float64{"answered": answered, "unanswered": unanswered, "rejected": rejected}
	if !maps.Equal(got, want) {
		t.Errorf("the results are %v, want %v", got, want)
	}
}

func TestMetricsCountTheChecksThatNeedTheServers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFixture(t, nil)
		expectResults(t, f.cfg.Metrics, 0, 0, 0)

		perHour := &limit.CallerLimit{Name: "sms", Algorithm: limit.FixedWindow, Limit: 2, Window: time.Hour}
		f.allowed(10, limit.Request{Key: "ann", Limit: perHour}) // the instance repeats the denial
		answered := float64(f.asked.Load())
		if _, err := f.Check(t.Context(), limit.Request{Key: "bob", Limit: &limit.CallerLimit{Name: "sms", Limit: -1}}); err == nil {
			t.Error("an invalid limit is accepted")
		}
		expectResults(t, f.cfg.Metrics, answered, 0, 0)

		f.stop()
		f.check(limit.Request{Key: "bob", Limit: perHour})
		f.check(limit.Request{Key: "bob"}) // no rule is known, so ringlimit_checks_total leaves it out
		expectResults(t, f.cfg.Metrics, answered, 2, 0)
	})
}

func TestMetricsTellARejectionFromAnOutage(t *testing.T) {
	for b, want := range map[behavior]struct{ unanswered, rejected float64 }{
		rejectsToken:  {0, 3},
		rejectsLimits: {0, 3},
		down:          {3, 0},
		unreachable:   {3, 0},
	} {
		bubble.Test(t, func(t *testing.T) {
			_, checker := startProbed(t, b, b)
			for range 3 {
				_, _ = checker.Check(t.Context(), limit.Request{Key: "ann"})
			}
			expectResults(t, checker.cfg.Metrics, 0, want.unanswered, want.rejected)
		})
	}
}

func TestResultsOfErrors(t *testing.T) {
	c := &Checker{cfg: Config{Metrics: metrics.NewRemote()}}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	c.countResult(canceled, client.ErrUnavailable)
	expectResults(t, c.cfg.Metrics, 0, 0, 0)

	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	c.countResult(late, late.Err())
	expectResults(t, c.cfg.Metrics, 0, 1, 0)

	ctx := t.Context()
	if allocations := testing.AllocsPerRun(100, func() { c.countResult(ctx, nil) }); allocations > 0 {
		t.Errorf("counting an answer takes %v allocations", allocations)
	}
}
