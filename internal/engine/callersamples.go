package engine

import (
	"sync/atomic"
	"time"
)

// The recorder is told of only some requests in each second, so that the others cost nothing.
const (
	// samplesOfVariant keeps one busy client from hiding the numbers of the others.
	samplesOfVariant = 8
	// samplesOfLimit bounds all variants of a limit together, because each customer may have one.
	samplesOfLimit = 1024
)

// A sampler takes a number of samples, and then pauses for a second.
type sampler struct {
	taken    atomic.Int64
	resumeAt atomic.Int64
}

func (s *sampler) isDue(now int64) bool { return now >= s.resumeAt.Load() }

func (s *sampler) count(now, perSecond int64) {
	if s.taken.Add(1)%perSecond == 0 {
		s.resumeAt.Store(now + int64(time.Second))
	}
}

// sample marks a variant as in use, and tells the recorder which client has its numbers, if a sample is due.
func (c *callerLimits) sample(v *variant, key string, now int64) {
	if !v.of.samples.isDue(now) || !v.samples.isDue(now) {
		return
	}
	v.of.touch(now)
	v.of.samples.count(now, samplesOfLimit)
	v.samples.count(now, samplesOfVariant)
	if c.cfg.Recorder != nil {
		c.cfg.Recorder.NoteLimitInCode(&v.limit, key)
	}
}
