package algorithm

import (
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/ringlimit/ringlimit/limit"
)

// A Take allocates nothing, once a log has its full length.
func TestTakeAllocatesNothing(t *testing.T) {
	for _, spec := range benchSpecs() {
		x := bencher{rule: mustRule(t, spec), now: start}
		x.run(1000)
		if n := testing.AllocsPerRun(1000, func() { x.run(1) }); n != 0 {
			t.Errorf("%v: %v allocations", spec.Algorithm, n)
		}
	}
}

// BenchmarkTake measures a Take of each algorithm beside AllowN of x/time/rate with the same
// traffic: a limit of 100 a second and 143 requests a second, so that three in ten are refused.
// The two take turns, so that other work on the machine affects both. The ratio is our time to
// theirs.
func BenchmarkTake(b *testing.B) {
	for _, spec := range benchSpecs() {
		b.Run(spec.Algorithm.String(), func(b *testing.B) { benchmarkTake(b, spec) })
	}
}

func benchSpecs() []limit.Spec {
	return []limit.Spec{
		{Algorithm: limit.TokenBucket, Limit: 100, Window: time.Second},
		{Algorithm: limit.LeakyBucket, Limit: 100, Window: time.Second, Burst: 99},
		{Algorithm: limit.FixedWindow, Limit: 100, Window: time.Second},
		{Algorithm: limit.SlidingWindowLog, Limit: 100, Window: time.Second},
		{Algorithm: limit.SlidingWindowCounter, Limit: 100, Window: time.Second},
		{Algorithm: limit.SlidingWindow, Limit: 100, Window: time.Second},
	}
}

const benchStep = 7 * time.Millisecond

func benchmarkTake(b *testing.B, spec limit.Spec) {
	begin := time.Unix(0, start)
	peer := rate.NewLimiter(100, 100)
	ours := bencher{rule: mustRule(b, spec), now: start}
	ours.run(1000) // until the log has its full length
	b.ReportAllocs()
	var mine, theirs time.Duration
	b.ResetTimer()
	for done := 0; done < b.N; {
		n := min(1000, b.N-done)
		t0 := time.Now()
		ours.run(n)
		t1 := time.Now()
		begin = allow(peer, begin, n)
		theirs += time.Since(t1)
		mine += t1.Sub(t0)
		done += n
	}
	b.ReportMetric(float64(mine.Nanoseconds())/float64(b.N), "ns/op")
	b.ReportMetric(float64(mine)/float64(theirs), "AllowN/ratio")
}

type bencher struct {
	rule     *Rule
	state    State
	now      int64
	admitted int
}

func (x *bencher) run(n int) {
	charge := Charge{Mode: Take, Cost: 1}
	s := x.state
	for range n {
		var v limit.Verdict
		x.rule.Apply(&charge, &s, &v, x.now)
		if v.Allowed {
			x.admitted++
		}
		x.now += int64(benchStep)
	}
	x.state = s
}

func allow(l *rate.Limiter, now time.Time, n int) time.Time {
	admitted := 0
	for range n {
		if l.AllowN(now, 1) {
			admitted++
		}
		now = now.Add(benchStep)
	}
	return now
}
