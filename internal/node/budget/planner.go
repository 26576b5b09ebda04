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
	updates    chan owners // only the latest update is kept
}

// owners is what a Planner knows about a ring.
type owners struct {
	shape  shape
	usable float64
}

// NewPlanner returns a Planner for a ring with so many partitions. [Planner.Run] calls setReserve.
func NewPlanner(partitions int, setReserve func(owner.Reserve)) *Planner {
	return &Planner{partitions: partitions, setReserve: setReserve, updates: make(chan owners, 1)}
}

// SetOwners takes the zone of each owner, or "" for an owner without a zone, and the part of its memory that
// this node may fill. That part is below 1 if another owner has less memory. SetOwners does not block. Calls must not overlap.
func (p *Planner) SetOwners(zones []string, usable float64) {
	select {
	case <-p.updates:
	default:
	}
	p.updates <- owners{shapeOf(zones), usable}
}

// Run follows the owners until ctx ends.
func (p *Planner) Run(ctx context.Context) {
	var current owners
	var graceEnds <-chan time.Time
	reserved := 1.0 // the share for which there is room
	for {
		select {
		case current = <-p.updates:
		case <-graceEnds:
			reserved = 1
		case <-ctx.Done():
			return
		}
		if wanted := current.shape.shareAfterFailure(); wanted <= reserved {
			reserved = wanted
			graceEnds = nil
		} else if graceEnds == nil {
			graceEnds = time.After(grace)
		}
		most := partitionsFor(max(reserved, current.shape.share()), p.partitions)
		p.setReserve(owner.Reserve{
			Owned: p.partitions / max(1, current.shape.owners()),
			Most:  int(float64(most) / current.usable), // room for twice the partitions leaves half of the memory free

			Unusable: 1 - current.usable,
		})
	}
}
