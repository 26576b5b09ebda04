package limit

import "time"

// maxClockLag is how far one node's clock may be behind another's without a window being opened twice.
const maxClockLag = time.Second

// ShipEnded returns a clock-aligned fixed window that has only just ended, or false for any other state.
//
// Such a counter is fresh on this node, but must still move with its partition. For example, a counter moves at
// 12:01:00.005 to a node whose clock says 12:00:59.995. Without the count, that node would allow the limit of the
// minute 12:00 again. If the window is over by the receiver's clock too, [Rule.Receive] returns a fresh state.
func (r *Rule) ShipEnded(s State, now int64) (Shipped, bool) {
	f, ok := r.strategy.(*fixedWindow)
	if !ok || f.unaligned || s.C == 0 || now < s.B {
		return Shipped{}, false
	}
	start, end := f.windowAt(s.A) // an earlier move may have made s.B later
	lag := min(int64(maxClockLag), (end-start)/2)
	if now >= end+lag {
		return Shipped{}, false
	}
	return Shipped{A: now - start, C: s.C}, true
}
