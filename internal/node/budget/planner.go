package budget

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/owner"
)

// grace is how long a cluster that has lost nodes may use its reserve before it keeps room for another failure.
// Without it, each step of a rolling restart could make a half-full cluster refuse new counters.
const grace = 5 * time.Minute

// A Planner keeps a table's [owner.Reserve] up to date with the cluster's owners.
type Planner struct {
	partitions int
	setReserve func(owner.Reserve)
	shapes     chan shape // only the latest shape is kept
}

// NewPlanner returns a Planner for a ring with so many partitions. [Planner.Run] calls setReserve.
func NewPlanner(partitions int, setReserve func(owner.Reserve)) *Planner {
	return &Planner{partitions: partitions, setReserve: setReserve, shapes: make(chan shape, 1)}
}

// SetOwners takes the zone of each owner, or "" for an owner without a zone. It does not block. Calls must not overlap.
func (p *Planner) SetOwners(zones []string) {
	select {
	case <-p.shapes:
	default:
	}
	p.shapes <- shapeOf(zones)
}

// Run follows the owners until ctx ends.
func (p *Planner) Run(ctx context.Context) {
	var current shape
	var graceEnds <-chan time.Time
	reserved := 1.0 // the share for which there is room
	for {
		select {
		case current = <-p.shapes:
		case <-graceEnds:
			reserved = 1
		case <-ctx.Done():
			return
		}
		if wanted := current.shareAfterFailure(); wanted <= reserved {
			reserved = wanted
			graceEnds = nil
		} else if graceEnds == nil {
			graceEnds = time.After(grace)
		}
		p.setReserve(owner.Reserve{
			Owned: p.partitions / max(1, current.owners()),
			Most:  partitionsFor(max(reserved, current.share()), p.partitions),
		})
	}
}
