package forward

import (
	"errors"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// searchPause is how long to wait before asking again who holds a counter: about
// as long as a partition takes to change hands.
const searchPause = 5 * time.Millisecond

// firstOwner is how long a call may hope for an owner where nobody owns anything. Later this node
// waits for others, perhaps for long, and its callers need not wait with it.
const firstOwner = time.Second

// search has calls asked for again that nobody has counted, and says whether it does.
// Views differ for a while after a change, so the node that the ring names may not hold a
// counter.
func (r *dispatch) search(from, end int, why error) bool {
	s := &r.states[from]
	switch {
	case why == ErrUnknownRule && !s.rules:
		for k := from; k < end; k++ {
			r.states[k].rules = true
			r.askAgain(k, 0)
		}
	case end-from > 1 && divisible(why):
		for k := from; k < end; k++ {
			r.calls[k].Joined, r.states[k].anew = false, true
			r.askAgain(k, 0)
		}
	case uncounted(why):
		return r.askElsewhere(from, why)
	default:
		return false
	}
	return true
}

func (r *dispatch) askAgain(k int, at int64) {
	r.states[k].at, r.results[k] = at, owner.Result{}
	r.due = append(r.due, k)
}

// askElsewhere has one call asked for at another node: at the one that the answer names,
// but for one hint to each attempt; by the ring, if there is a new one; else by the ring that
// there is in a while. It says no when there is no time left.
func (r *dispatch) askElsewhere(k int, why error) bool {
	r.now = r.router.cfg.Now()
	s, at := &r.states[k], r.now
	elsewhere, _ := errors.AsType[*transfer.NotMine](why)
	if elsewhere != nil && !s.here && elsewhere.Ring != s.routes.ring.Fingerprint() {
		r.router.cfg.Observer.RingMismatch()
	}
	if elsewhere != nil && elsewhere.Hint == s.node { // see transfer.NotMine
		r.results[k].Err = errUnowned
		return false
	}
	hinted := elsewhere != nil && !s.hinted && elsewhere.Hint != ""
	unchanged := r.router.routes.Load() == s.routes
	if !hinted && unchanged {
		at += int64(searchPause)
	}
	if at >= r.searchDeadline(hinted) || unchanged && s.routes.empty != 0 && r.now-s.routes.empty >= int64(firstOwner) {
		return false
	}
	if hinted {
		r.router.routes.Load().noteRedirect(r.calls[k].Partition, elsewhere.Hint, r.now)
		s.hinted, s.node = true, elsewhere.Hint
		s.here, s.peer = s.node == s.routes.id, s.routes.peerOf(s.node)
	} else {
		s.anew = true
	}
	r.askAgain(k, at)
	return true
}

// searchDeadline is when the search for a counter ends. After a pause or under overload, a call may use its extra time
// to follow a hint. It may not use that time to poll, because more attempts would only keep the node from catching up.
func (r *dispatch) searchDeadline(hinted bool) int64 {
	if hinted {
		return r.deadline
	}
	return min(r.deadline, r.began+int64(r.router.cfg.Deadline))
}

// next is when the next call is due.
func (r *dispatch) next() int64 {
	if len(r.due) == 0 {
		return never
	}
	k := slices.MinFunc(r.due, func(a, b int) int { return int(r.states[a].at - r.states[b].at) })
	return r.states[k].at
}
