package disk

import (
	"strconv"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/limit"
)

// full is a node with so many counters of an hour.
func full(b *testing.B, counters int) (n *node, charge func()) {
	r := rule(b, limit.FixedWindow, 1_000_000, time.Hour)
	n = started(b, b.TempDir(), start)
	var buf []byte
	return n, func() {
		for i := range counters {
			buf = strconv.AppendInt(append(buf[:0], "\x07default\x03all\x11customer-"...), int64(100_000_000+i), 10)
			n.charge(string(buf), r, 1)
		}
	}
}

// BenchmarkRound is a checkpoint in which all of 100,000 counters have changed, and one in which none has.
func BenchmarkRound(b *testing.B) {
	const counters = 100_000
	for _, changed := range []bool{true, false} {
		b.Run("changed="+strconv.FormatBool(changed), func(b *testing.B) {
			n, charge := full(b, counters)
			defer n.kill()
			charge()
			n.step()
			b.ReportAllocs()
			for b.Loop() {
				if changed {
					b.StopTimer()
					charge()
					b.StartTimer()
				}
				n.disk.pass = pass{first: 1, later: true} // in the midst of a pass
				n.step()
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/counters, "ns/counter")
		})
	}
}

// BenchmarkLoad is a start with 100,000 counters.
func BenchmarkLoad(b *testing.B) {
	const counters = 100_000
	n, charge := full(b, counters)
	charge()
	n.step()
	n.kill()
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		n = newNode(b, n.dir, n.now)
		b.StartTimer()
		n.disk.Load(b.Context())
		b.StopTimer()
		if got := n.table.Stats().Counters; got != counters {
			b.Fatalf("%d counters", got)
		}
		n.kill()
		b.StartTimer()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/counters, "ns/counter")
}
