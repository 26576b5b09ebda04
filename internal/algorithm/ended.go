package algorithm

import "time"

const maxClockLag = int64(time.Second)

// clockLag returns how far one node's clock may be behind another's without the given window being opened twice.
func clockLag(start, end int64) int64 { return min(maxClockLag, (end-start)/10) }

// ShipEnded returns a clock-aligned fixed window that has only just ended, or false for any other state.
//
// Such a counter is fresh on this node, but must still move with its partition. For example, a counter moves at
// 12:01:00.005 to a node whose clock says 12:00:59.995. Without the count, that node would allow the limit of the
// minute 12:00 again. The result has no remaining time.
func (r *Rule) ShipEnded(s State, now int64) (Shipped, bool) {
	f, ok := r.compiled().strategy.(*fixedWindow)
	if !ok || f.unaligned || s.C == 0 || now < s.B || now-s.B >= maxClockLag {
		return Shipped{}, false
	}
	start, end := f.windowAt(s.A) // an earlier move may have made s.B later
	if now >= end+clockLag(start, end) {
		return Shipped{}, false
	}
	return Shipped{A: now - start, C: s.C}, true
}

// receiveEnded converts a result of ShipEnded. The count applies only if this node's window is about to end.
// Otherwise a copy that was delayed in transit would be charged to a later window.
func (f *fixedWindow) receiveEnded(w Shipped, now int64) State {
	start, end := f.windowAt(now)
	if end-now > clockLag(start, end) {
		return State{}
	}
	return State{A: start, B: end, C: w.C}
}
