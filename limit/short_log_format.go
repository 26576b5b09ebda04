package limit

// A SlidingWindow travels and is saved under the name of another algorithm: a log if the limit is at most MaxExact, and
// otherwise a sliding counter. A nominal burst, which no other window has, tells it apart. Stored data and the previous
// release use this form.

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
