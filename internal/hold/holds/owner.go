package holds

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/membership"
)

// An Owner keeps the holds on this node's counters in step with what their requesters report. It implements
// peerrpc.Holds.
type Owner struct {
	cfg        *Config
	requesters *hold.Requesters
}

func newOwner(cfg *Config) *Owner {
	return &Owner{cfg: cfg, requesters: hold.NewRequesters(cfg.Table)}
}

// Tend lets old holds lapse, and ends the holds of nodes that are gone.
func (o *Owner) Tend(now int64) { o.requesters.Tend(now, o.cfg.Driver.Life) }

// Reported takes a requester's report, and returns the partitions whose full lists the requester has to send.
func (o *Owner) Reported(from membership.NodeID, boot membership.BootID, r *hold.Report) (differing []int) {
	return o.requesters.Receive(o.cfg.Now(), from, boot, r)
}

// Holding returns the nodes that hold some of a counter that this node owns.
func (o *Owner) Holding(counter []byte) []hold.Share {
	id, partition := o.cfg.Locate(counter)
	return o.requesters.Shares(o.cfg.Now(), partition, id)
}

// HoldingAt is Holding at any node. It returns nil if that node does not answer.
func (o *Owner) HoldingAt(ctx context.Context, node membership.NodeID, counter []byte) []hold.Share {
	if node == o.cfg.self() {
		return o.Holding(counter)
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	shares, _ := o.cfg.Peers.Holding(ctx, node, counter)
	return shares
}
