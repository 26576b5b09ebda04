package driver

import (
	"errors"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Lend answers a borrower as owner.Table's does, and never waits for a partition. For the standby, to lend
// units or to renew their lease is to charge them: if replicated is not nil, the reply may leave when it is closed.
// If this node is acquiring the partition and its old holder still decides, the error is a *transfer.NotMine that names it.
func (d *Driver) Lend(now int64, c *owner.Call, r *borrow.Request) (reply borrow.Reply, replicated <-chan struct{}, err error) {
	reply, err = d.cfg.Table.Lend(now, c, r)
	if errors.Is(err, owner.ErrNotHolder) {
		return reply, nil, d.nameOldHolder(c.Partition)
	}
	if err != nil || reply.Right <= r.Spent || !d.guarded(c) {
		return reply, nil, err
	}
	lent, done := *c, make(closer)
	lent.Mode = algorithm.Settle // a loan must not get the slack of a check, or the next owner would rarely know of it
	lent.Cost = reply.Right - r.Spent
	lent.Rule = c.Rule.Stored() // even with durability: async, because a loan is spent long after it is made
	waits, due := d.charge(&lent, &limit.Verdict{Allowed: true}, slot{to: done})
	if d.replicate(due); !waits {
		return reply, nil, nil
	}
	return reply, done, nil
}

// nameOldHolder returns a refusal that has a hint only while this node waits for its turn to pull the partition.
func (d *Driver) nameOldHolder(partition int) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.core.Phase(partition) != owner.Acquiring {
		return d.notMine("")
	}
	_, holder := d.core.Route(partition)
	return d.notMine(holder)
}

// closer is an owner.Late that only tells when the answer may be given.
type closer chan struct{}

func (c closer) Answer(uint64, int, owner.Result) { close(c) }

// Replicate has the standby and the disk get a charge that the table made by itself. Nobody waits for them.
func (d *Driver) Replicate(c *owner.Call) {
	if d.guarded(c) {
		settled := *c
		settled.Mode = algorithm.Settle // it is not a check
		_, due := d.charge(&settled, &limit.Verdict{Allowed: true}, slot{to: make(closer)})
		d.replicate(due)
	}
}
