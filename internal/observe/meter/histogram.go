package meter

import (
	"math"
	"math/bits"
	"sync/atomic"
	"time"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// A Histogram counts durations in buckets whose bounds double. An observation costs two atomic additions and no search,
// because every forwarded check makes one.
type Histogram struct {
	*Metric
	shortest time.Duration
	since    time.Time
	counts   []atomic.Uint64 // the last one is for durations above all bounds
	sum      atomic.Int64    // nanoseconds
}

// NewHistogram returns a histogram with the given number of bounds, of which shortest is the first.
func NewHistogram(name, help string, shortest time.Duration, bounds int) *Histogram {
	h := &Histogram{shortest: shortest, since: time.Now(), counts: make([]atomic.Uint64, bounds+1)}
	h.Metric = &Metric{Name: name, Help: help, Type: dto.MetricType_HISTOGRAM, read: h.addSeries}
	return h
}

// Observe counts a duration. It is safe for concurrent use.
func (h *Histogram) Observe(took time.Duration) {
	took = max(took, 0)
	h.counts[h.bucketOf(took)].Add(1)
	h.sum.Add(int64(took))
}

// bucketOf returns the first bucket whose bound is not below took.
func (h *Histogram) bucketOf(took time.Duration) int {
	bucket := max(bits.Len64(uint64(took))-bits.Len64(uint64(h.shortest)), 0)
	if took > h.shortest<<bucket {
		bucket++
	}
	return min(bucket, len(h.counts)-1)
}

// addSeries takes no lock, so a concurrent observation may be in the buckets and not yet in the sum.
func (h *Histogram) addSeries(s *Scrape) {
	sum := time.Duration(h.sum.Load()).Seconds()
	bounds := len(h.counts) - 1
	var buckets []*dto.Bucket
	var count uint64
	for i := range bounds {
		count += h.counts[i].Load()
		buckets = append(buckets, &dto.Bucket{UpperBound: new(math.Ldexp(h.shortest.Seconds(), i)), CumulativeCount: new(count)})
	}
	count += h.counts[bounds].Load()
	histogram := &dto.Histogram{SampleCount: &count, SampleSum: &sum, Bucket: buckets, CreatedTimestamp: timestamppb.New(h.since)}
	s.series = append(s.series, &dto.Metric{Histogram: histogram})
}
