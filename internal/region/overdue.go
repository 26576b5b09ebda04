package region

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/membership"
)

const (
	overdueTimeout = 25 * time.Millisecond
	overdueFor     = 10 * time.Second // gossip has usually removed a hung member by then
)

// overdueOwners remembers the owners that did not answer in time. Another region asks for the leases of many counters
// in one call, so waiting for a hung owner each time would delay the leases of all healthy owners. The zero value is
// ready for use.
type overdueOwners struct {
	mu    sync.Mutex
	since map[membership.NodeID]time.Time
}

// ask calls an owner. An overdue owner gets only overdueTimeout, until it answers or overdueFor has passed.
func (o *overdueOwners) ask(ctx context.Context, id membership.NodeID, call func(context.Context) error) {
	limited := ctx
	if o.has(id) {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, overdueTimeout)
		defer cancel()
	}
	err := call(limited)

	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case err == nil:
		delete(o.since, id)
	case ctx.Err() == context.DeadlineExceeded:
		if o.since == nil {
			o.since = map[membership.NodeID]time.Time{}
		}
		o.since[id] = time.Now()
	}
}

func (o *overdueOwners) has(id membership.NodeID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.DeleteFunc(o.since, func(_ membership.NodeID, at time.Time) bool { return time.Since(at) >= overdueFor })
	_, overdue := o.since[id]
	return overdue
}
