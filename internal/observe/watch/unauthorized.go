package watch

import (
	"fmt"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/internal/status"
)

// windowCount counts the events of the last status.Window.
type windowCount struct {
	byStep  [steps]atomic.Uint64
	current atomic.Int64
}

func (c *windowCount) add() { c.byStep[c.current.Load()].Add(1) }

// advance begins a new step, and forgets the oldest.
func (c *windowCount) advance() {
	next := (c.current.Load() + 1) % int64(steps)
	c.byStep[next].Store(0)
	c.current.Store(next)
}

func (c *windowCount) total() (n uint64) {
	for i := range c.byStep {
		n += c.byStep[i].Load()
	}
	return n
}

// Unauthorized returns how many requests were rejected for their credentials in the last status.Window.
func (r *Recorder) Unauthorized() uint64 { return r.unauthorized.total() }

// strayRequests is how many rejections do not make even an idle cluster unhealthy. An operator may forget the token.
const strayRequests = 2

// ofCallers reports rejected requests. A few among many checks are only a notice.
func (f *findings) ofCallers() {
	var rejected uint64
	for _, n := range f.Nodes {
		rejected += n.Unauthorized
	}
	decided := latest(f.Traffic, steps)
	severity := status.Warning
	if rejected <= strayRequests || rejected < many && rejected*100 < decided.Allowed+decided.Denied {
		severity = status.Notice
	}
	f.at(severity, fmt.Sprintf("Requests with a missing or wrong token were rejected (%d in the last minute) on", rejected),
		"Each gateway and application must send a token from token_file in the header Ringlimit-Token, or a client certificate if the node requires one.",
		func(n *status.Node) bool { return n.Unauthorized > 0 })
}
