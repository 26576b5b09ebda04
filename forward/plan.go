package forward

import (
	"slices"

	"github.com/ringlimit/ringlimit/owner"
)

// plan takes in the calls that owners have to be asked for: those of one owner side by
// side, and this node's last, for while it decides, the others do, too.
func (r *dispatch) plan(calls []owner.Call, join bool) {
	r.sort()
	for i, to := range r.owners {
		if to == answered {
			continue
		}
		at := &r.ends[r.turn(to)]
		r.assign(*at, &calls[i], to)
		r.states[*at].index = i
		*at++
	}
	for k := range r.calls {
		r.calls[k].Joined = join && k > 0 && r.states[k-1].node == r.states[k].node
		r.due = append(r.due, k)
	}
}

// assign fills in what is known of a call; its result is empty since the last release. A
// literal would be made elsewhere and copied.
func (r *dispatch) assign(k int, c *owner.Call, to int) {
	r.calls[k] = *c
	s := &r.states[k]
	*s = state{}
	s.routes = r.routes
	s.leadTo(to)
}

// sort makes room for the calls, and leaves in ends where those of each owner begin.
func (r *dispatch) sort() {
	r.ends = append(r.ends[:0], make([]int, len(r.routes.peers)+2)...)
	for _, to := range r.owners {
		if to != answered {
			r.ends[r.turn(to)]++
		}
	}
	end := 0
	for i, n := range r.ends {
		r.ends[i] = end
		end += n
	}
	r.grow(end)
}

// grow makes room for so many calls.
func (r *dispatch) grow(n int) {
	r.calls = slices.Grow(r.calls, n)[:n]
	r.results = slices.Grow(r.results, n)[:n]
	r.states = slices.Grow(r.states, n)[:n]
	r.open = n
}

// turn is an owner's position in the order in which they are asked.
func (r *dispatch) turn(to int) int {
	if to == r.routes.self && to != none {
		return len(r.ends) - 1
	}
	return to - none
}
