package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// forgetTime is how long a reset waits for the members, unless the deadline of checks is longer.
const forgetTime = 300 * time.Millisecond

// resetEverywhere implements engine.Config.Reset. It resets counters in this cluster, and those of global
// limits also in the other regions.
func (n *Node) resetEverywhere(ctx context.Context, reset *engine.Reset) (result limit.ResetResult, err error) {
	result.UnreachedNodes, err = n.resetInCluster(ctx, reset, n.clientForLog(reset)...)
	if err != nil {
		return result, err
	}
	if global := globalCounters(reset.Counters); len(global) > 0 {
		result.UnreachedRegions = n.regions.Reset(ctx, global)
	}
	if len(result.UnreachedRegions) > 0 {
		n.cfg.Logger.Warn("other regions did not confirm a reset", "regions", result.UnreachedRegions)
	}
	return result, nil
}

// resetForRegion implements region.Config.Reset.
func (n *Node) resetForRegion(ctx context.Context, from string, counters []limit.Charge) error {
	_, err := n.resetInCluster(ctx, &engine.Reset{Counters: counters}, "from_region", from)
	return err
}

// resetInCluster empties counters at their owners, and returns the members that may still deny them.
// The fields go into the log.
func (n *Node) resetInCluster(ctx context.Context, reset *engine.Reset, fields ...any) (unreached []string, err error) {
	defer func() { n.metrics.Reset(err) }()
	counters := slices.Concat(reset.Counters, reset.Idle)
	if len(counters) == 0 {
		return nil, nil
	}
	err = n.EmptyCounters(ctx, slices.Concat(reset.Counters, n.receiptsOf(reset.Counters), reset.Idle))
	unreached = n.forgetEverywhere(ctx, counters) // after an error too: some counters may be empty
	fields = append(fields, "rules", n.ruleLabels(reset.Counters))
	if err != nil {
		n.cfg.Logger.Warn("a reset failed", append(fields, "error", err)...)
		return nil, err
	}
	if len(unreached) > 0 {
		fields = append(fields, "unreached_nodes", unreached)
	}
	n.cfg.Logger.Info("a client was reset", fields...)
	return unreached, nil
}

func globalCounters(counters []limit.Charge) []limit.Charge {
	return slices.DeleteFunc(slices.Clone(counters), func(c limit.Charge) bool { return c.Rule.Scope != limit.ScopeGlobal })
}

// receiptsOf returns the receipts of the global counters. A receipt that outlived a reset would cover a
// later excess, which no other region counts.
func (n *Node) receiptsOf(counters []limit.Charge) []limit.Charge {
	receipts := globalCounters(counters)
	for i := range receipts {
		receipts[i].Counter = n.table.ReceiptName(n.place.ID(receipts[i].Counter))
	}
	return receipts
}

// forgetEverywhere has all members forget their denials of the counters, also if the caller gives up. It
// returns the members that did not confirm it.
func (n *Node) forgetEverywhere(ctx context.Context, counters []limit.Charge) (unreached []string) {
	ids := make([]owner.ID, len(counters))
	for i, c := range counters {
		ids[i] = n.place.ID(c.Counter)
	}
	n.forget(ids)

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(forgetTime, n.cfg.Deadline))
	defer cancel()
	others := n.faults.withUnseen(n.others())
	errs := make([]error, len(others))
	var calling sync.WaitGroup
	for i, m := range others {
		calling.Go(func() { errs[i] = n.pool.Forget(ctx, m, ids) })
	}
	calling.Wait()
	for i, m := range others {
		if errs[i] != nil {
			unreached = append(unreached, string(m.Name()))
		}
	}
	return unreached
}

// forget drops what this node remembers of counters that were reset.
func (n *Node) forget(ids []owner.ID) {
	// The order matters while fallback counters are being read from disk or rehashed. ForgetReports records the
	// reset, which keeps out a counter that arrives later. The router then empties a counter that has arrived.
	n.holds.ForgetReports(ids)
	n.router.Forget(ids)
}

// clientForLog returns the log fields that name the client of a reset. Any key may be an API key, so it is
// logged as it is only if the node logs the names of denied clients too, and never if it is marked secret.
func (n *Node) clientForLog(reset *engine.Reset) []any {
	switch {
	case n.cfg.LogClients && !reset.Secret:
		return []any{"client", n.showValue(reset.Client)}
	case n.namer != nil:
		return []any{"client", n.namer.Hash(reset.Client)}
	}
	return nil
}

// ruleLabels returns the names that the counters' rules have in metrics.
func (n *Node) ruleLabels(counters []limit.Charge) []string {
	labels := make([]string, len(counters))
	for i, c := range counters {
		labels[i] = n.metrics.RuleLabel(c.Rule.FullName())
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}
