package meter

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"
)

const (
	shortest  = 25 * time.Microsecond
	doublings = 12
)

// The same times give the same metric as prometheus.Histogram makes of them.
func TestLawHistogramIsThatOfPrometheus(t *testing.T) {
	times := rapid.OneOf(
		rapid.Int64Range(0, int64(time.Second)),
		rapid.Custom(func(t *rapid.T) int64 { // a bound, or beside it
			return int64(shortest)<<rapid.IntRange(0, doublings+1).Draw(t, "bound") + rapid.Int64Range(-1, 1).Draw(t, "off")
		}),
	)
	rapid.Check(t, func(t *rapid.T) {
		ours := NewHistogram("d", "h", shortest, doublings+1)
		theirs := prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "d", Help: "h", Buckets: prometheus.ExponentialBuckets(shortest.Seconds(), 2, doublings+1),
		})
		for _, took := range rapid.SliceOf(times).Draw(t, "times") {
			ours.Observe(time.Duration(took))
			theirs.Observe(time.Duration(took).Seconds())
		}
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(theirs)
		if got, want := bucketsOf(t, NewRegistry(ours.Metric)), bucketsOf(t, registry); !equalBuckets(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

// bucketsOf is the cumulated counts, and at the end how many there are and their sum
// in microseconds.
func bucketsOf(t *rapid.T, r Gatherer) (counts []uint64) {
	t.Helper()
	families, err := r.Gather()
	if err != nil || len(families) != 1 {
		t.Fatalf("%v, %v", families, err)
	}
	h := families[0].GetMetric()[0].GetHistogram()
	for _, b := range h.GetBucket() {
		counts = append(counts, b.GetCumulativeCount(), uint64(b.GetUpperBound()*1e9+0.5))
	}
	return append(counts, h.GetSampleCount(), uint64(h.GetSampleSum()*1e6+0.5))
}

func equalBuckets(a, b []uint64) bool {
	if len(a) != len(b) {
		return false
	}
	last := len(a) - 1
	for i := range a[:last] {
		if a[i] != b[i] {
			return false
		}
	}
	return max(a[last], b[last])-min(a[last], b[last]) <= 1 // theirs adds fractions
}

// A clock that runs back is no reason to count less.
func TestHistogramTakesNoNegativeTimes(t *testing.T) {
	d := NewHistogram("d", "h", shortest, doublings+1)
	d.Observe(-time.Hour)
	if n := len(d.Series()); n != 1 || d.counts[0].Load() != 1 || d.sum.Load() != 0 {
		t.Errorf("%d metrics, %d times, sum %d", n, d.counts[0].Load(), d.sum.Load())
	}
}
