package metrics

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
)

// disk counts what is written to the data directory. It is a disk.Observer.
type disk struct {
	failing  *meter.Number
	counters *meter.Number
	bytes    *meter.Number
	size     *meter.Number
	damaged  *meter.Number
	duration *meter.Histogram
}

func newDisk() *disk {
	return &disk{
		failing: meter.NewGauge("ringlimit_disk_failing",
			"1 while the node cannot write counters to the data directory. The node still answers checks."),
		counters: meter.NewCounter("ringlimit_disk_counters_written_total",
			"Counters written to the data directory. A busy counter is written every three seconds."),
		bytes: meter.NewCounter("ringlimit_disk_written_bytes_total",
			"Bytes of counters written to the data directory."),
		size: meter.NewGauge("ringlimit_disk_bytes",
			"Total size of the counter files in the data directory after the last write."),
		damaged: meter.NewCounter("ringlimit_disk_damaged_total",
			"Damaged parts that the node found in its counter files at startup. The counters in those parts were not loaded."),
		duration: meter.NewHistogram("ringlimit_disk_round_duration_seconds",
			"Time taken to write the changed counters to disk. If all nodes crash, they can lose three seconds of usage (the time between writes) plus this duration.",
			time.Millisecond, 14),
	}
}

func (d *disk) metrics() []*meter.Metric {
	return []*meter.Metric{d.failing.Metric, d.counters.Metric, d.bytes.Metric, d.size.Metric, d.damaged.Metric, d.duration.Metric}
}

// DiskFailing notes whether counters cannot be written.
func (d *disk) DiskFailing(failing bool) { d.failing.Store(int64(oneIf(failing))) }

// DiskFails is what DiskFailing was told last.
func (d *disk) DiskFails() bool { return d.failing.Load() == 1 }

// DiskDamaged counts what could not be read.
func (d *disk) DiskDamaged(parts int) { d.damaged.Add(int64(parts)) }

// DiskWritten counts a round, after which all files have size bytes.
func (d *disk) DiskWritten(counters int, bytes, size int64, took time.Duration) {
	d.counters.Add(int64(counters))
	d.bytes.Add(bytes)
	d.size.Store(size)
	d.duration.Observe(took)
}
