package forward

import "context"

// ErrLeft is the answer of a node that has left its cluster. Nothing was counted.
var ErrLeft error = hasLeft{}

type hasLeft struct{}

func (hasLeft) Error() string { return "ringlimit: the node has left its cluster" }

// Unavailable makes servers answer 503, since another node can be asked, and not 500.
func (hasLeft) Unavailable() bool { return true }

// End has DecideAll refuse new requests, and gives back what the router has borrowed. That takes at most two seconds,
// whether the context has ended or not. All else the Router goes on doing.
func (r *Router) End(context.Context) {
	r.ended.Store(true)
	if r.leases != nil {
		r.leases.end()
	}
}
