package metrics

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// disk counts what is written to the data directory. It is a disk.Observer.
type disk struct {
	failing  prometheus.Gauge
	fails    atomic.Bool // the same, to be read
	counters prometheus.Counter
	bytes    prometheus.Counter
	size     prometheus.Gauge
	damaged  prometheus.Counter
	duration prometheus.Histogram
}

func newDisk() *disk {
	return &disk{
		failing: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "ringlimit_disk_failing",
			Help: "1 while the node cannot write counters to the data directory. The node still answers checks.",
		}),
		counters: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringlimit_disk_counters_written_total",
			Help: "Counters written to the data directory. A busy counter is written every three seconds.",
		}),
		bytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringlimit_disk_written_bytes_total",
			Help: "Bytes of counters written to the data directory.",
		}),
		size: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "ringlimit_disk_bytes",
			Help: "Total size of the counter files in the data directory after the last write.",
		}),
		damaged: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "ringlimit_disk_damaged_total",
			Help: "Damaged parts that the node found in its counter files at startup. The counters in those parts were not loaded.",
		}),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "ringlimit_disk_round_duration_seconds",
			Help:    "Time taken to write the changed counters to disk. If all nodes crash, they can lose three seconds of usage (the time between writes) plus this duration.",
			Buckets: prometheus.ExponentialBuckets(1e-3, 2, 14),
		}),
	}
}

func (d *disk) collectors() []prometheus.Collector {
	return []prometheus.Collector{d.failing, d.counters, d.bytes, d.size, d.damaged, d.duration}
}

// DiskFailing notes whether counters cannot be written.
func (d *disk) DiskFailing(failing bool) {
	d.failing.Set(oneIf(failing))
	d.fails.Store(failing)
}

// DiskFails is what DiskFailing was told last.
func (d *disk) DiskFails() bool { return d.fails.Load() }

// DiskDamaged counts what could not be read.
func (d *disk) DiskDamaged(parts int) { d.damaged.Add(float64(parts)) }

// DiskWritten counts a round, after which all files have size bytes.
func (d *disk) DiskWritten(counters int, bytes, size int64, took time.Duration) {
	d.counters.Add(float64(counters))
	d.bytes.Add(float64(bytes))
	d.size.Set(float64(size))
	d.duration.Observe(took.Seconds())
}
