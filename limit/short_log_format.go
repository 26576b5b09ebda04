package limit

// Version 0.6.0 does not know SlidingWindow, but has to decide its checks during an upgrade, and to read its counters after
// a rollback. So a SlidingWindow travels and is saved as the algorithm that 0.6.0 used for the same limit in code: a log if
// the limit is at most MaxExact, and otherwise a sliding counter. Two additions, which 0.6.0 ignores, make it whole again:
//
//   - Its Spec has a nominal burst, which no other window has.
//   - Beside the counts of a sliding counter, its shipped state has the log.

// slidingWindowMark is the nominal burst of an encoded SlidingWindow.
const slidingWindowMark = MaxExact

// encodable returns the Spec as it is encoded.
func (s Spec) encodable() Spec {
	if s.Algorithm != SlidingWindow {
		return s
	}
	s.Algorithm = SlidingWindowCounter
	if s.Limit <= MaxExact {
		s.Algorithm = SlidingWindowLog
	}
	s.Nominal.Burst = slidingWindowMark
	return s
}

// decoded is the reverse of encodable.
func (s Spec) decoded() Spec {
	if s.Algorithm.slides() && s.Nominal.Burst == slidingWindowMark {
		s.Algorithm = SlidingWindow
		s.Nominal.Burst = 0
	}
	return s
}

// shipCounts returns what version 0.6.0 reads in place of the log, if it takes the rule for a sliding counter.
func (l *slidingLog) shipCounts(s State, now int64) Shipped {
	if !l.short || l.limit <= MaxExact {
		return Shipped{}
	}
	counter := slidingCounter{limit: l.limit, window: l.window}
	return counter.ship(counter.carryLog(l, s, now), now)
}
