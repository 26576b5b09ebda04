package node

import (
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
)

// After two quick deploys, cached DNS lists only pods that have gone. Unless SRV records help, the newest pods then find nobody. Without a
// readiness probe, the platform stops the pods that have the counters. So the last of those looks for its successors before it leaves.

const (
	// staleDNSTime is how long after its start a node expects DNS to list it. Name servers usually cache for 30 seconds.
	staleDNSTime = 35 * time.Second
	// successorHandoffTime is the part of the drain timeout that the search leaves for the handoff.
	successorHandoffTime = 2 * time.Second
	// successorRoundTime is the time between two lookups of the search.
	successorRoundTime = 500 * time.Millisecond
)

// drainToSuccessor hands the counters that are left after a drain to instances that have not found this node.
func (n *Node) drainToSuccessor(ctx context.Context) error {
	if !n.cfg.elastic() || n.roster.Discovery().WasListed() { // a successor would have found this node
		return nil
	}
	deadline := time.Unix(0, int64(n.cfg.Boot)).Add(staleDNSTime)
	if end, ok := ctx.Deadline(); ok && end.Add(-successorHandoffTime).Before(deadline) {
		deadline = end.Add(-successorHandoffTime)
	}
	searching, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for n.decidesCounters() && n.findSuccessor(searching) { // successors may also merge with each other during the handoff
		if err := n.Drain(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) decidesCounters() bool {
	stats := n.table.Stats()
	return stats.Holding > 0 && stats.Counters > 0
}

// findSuccessor waits until another node serves. It returns false if ctx ends, or if a fresh answer of DNS leads to nobody.
func (n *Node) findSuccessor(ctx context.Context) bool {
	for round := 0; timing.Sleep(ctx, pollEvery) == nil; round++ {
		sight := n.roster.Sight()
		switch {
		case slices.ContainsFunc(n.others(), membership.Member.Owns):
			return true
		case sight.ListsSelf() && sight.Search.Complete && !sight.Search.Found:
			return false
		case round == 0:
			n.cfg.Logger.Info("DNS has not listed this node yet, so it looks for new instances that could take its counters before it stops")
		}
		joining, cancel := context.WithTimeout(ctx, successorRoundTime)
		_ = n.roster.Join(joining) // the next sight has the result
		cancel()
	}
	return false
}

// warnOfDiscardedCounters warns if the last node of an elastic cluster stops. If other instances are running, it has
// not found them.
func (n *Node) warnOfDiscardedCounters() {
	if !n.cfg.elastic() || !n.decidesCounters() || len(n.roster.OtherInstances()) > 0 {
		return
	}
	warning := "this node knows no other node that could take its counters, so their usage is lost"
	if sight := n.roster.Sight(); !n.roster.Discovery().WasListed() && !sight.ListsSelf() {
		warning += "; DNS has never listed this node, so check the join name, and let new pods run for as long as DNS caches its answers before old pods stop (minReadySeconds: 30)"
	}
	n.cfg.Logger.Warn(warning, "counters", n.table.Stats().Counters)
}
