package algorithm

import "github.com/ringlimit/ringlimit/limit"

// A SlidingWindow travels and is saved under the name of another algorithm: a log if the limit is at most MaxExact, and
// otherwise a sliding counter. A nominal burst, which no other window has, tells it apart. Stored data and the previous
// release use this form.

// slidingWindowFlag is the nominal burst of an encoded SlidingWindow.
const slidingWindowFlag = MaxExact

// encodableSpec returns the Spec as it is encoded.
func encodableSpec(s limit.Spec) limit.Spec {
	if s.Algorithm != limit.SlidingWindow {
		return s
	}
	s.Algorithm = limit.SlidingWindowCounter
	if s.Limit <= MaxExact {
		s.Algorithm = limit.SlidingWindowLog
	}
	s.Nominal.Burst = slidingWindowFlag
	return s
}

// decodedSpec is the reverse of encodable.
func decodedSpec(s limit.Spec) limit.Spec {
	if slides(s.Algorithm) && s.Nominal.Burst == slidingWindowFlag {
		s.Algorithm = limit.SlidingWindow
		s.Nominal.Burst = 0
	}
	return s
}
