package usage

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/status/history"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// Cluster has the parts of a node that a reset needs beside the owners of its counters.
type Cluster struct {
	// ReceiptOf returns the name of the receipt of a global limit's counter.
	ReceiptOf func(counter []byte) []byte
	// Forget has all members forget their denials of the counters. It returns the members that did not confirm it.
	Forget func(context.Context, []algorithm.Charge) (unreached []string)
	// ResetRegions resets the counters in the other regions. It returns the regions that did not confirm it.
	ResetRegions func(context.Context, []algorithm.Charge) (unreached []string)
	// NoteReset adds a reset to the history.
	NoteReset func(history.Item)

	Metrics interface {
		Reset(error)
		RuleLabel(fullName string) string
	}
	Logger *slog.Logger
}

// resetEverywhere resets counters in this cluster, and those of global limits also in the other regions.
func (v *View) resetEverywhere(ctx context.Context, counters, idle []algorithm.Charge, author string, fields []any) (result limit.ResetResult, err error) {
	if author != "" {
		fields = append(fields, "by", author)
	}
	result.UnreachedNodes, err = v.resetInCluster(ctx, counters, idle, fields)
	if err != nil {
		return result, err
	}
	if global := v.globalCounters(counters); len(global) > 0 {
		result.UnreachedRegions = v.cfg.Cluster.ResetRegions(ctx, global)
	}
	if len(result.UnreachedRegions) > 0 {
		v.cfg.Cluster.Logger.Warn("other regions did not confirm a reset", "regions", result.UnreachedRegions)
	}
	return result, nil
}

// ResetForRegion carries out the reset of another region in this cluster.
func (v *View) ResetForRegion(ctx context.Context, from string, counters []algorithm.Charge) error {
	_, err := v.resetInCluster(ctx, counters, nil, []any{"from_region", from})
	return err
}

// resetInCluster empties counters at their owners, and returns the members that may still deny them. The idle
// counters are emptied last, and are not logged.
func (v *View) resetInCluster(ctx context.Context, counters, idle []algorithm.Charge, fields []any) (unreached []string, err error) {
	cluster := v.cfg.Cluster
	defer func() { cluster.Metrics.Reset(err) }()
	all := slices.Concat(counters, idle)
	if len(all) == 0 {
		return nil, nil
	}
	err = v.emptyCounters(ctx, counters, v.receiptsOf(counters), idle)
	unreached = cluster.Forget(ctx, storedCharges(all...)) // after an error too: some counters may be empty
	fields = append(fields, "rules", cluster.ruleLabels(counters))
	if err != nil {
		cluster.Logger.Warn("a reset failed", append(fields, "error", err)...)
		return nil, err
	}
	if len(unreached) > 0 {
		fields = append(fields, "unreached_nodes", unreached)
	}
	cluster.Logger.Info("a client was reset", fields...)
	return unreached, nil
}

// globalCounters returns the counters of global limits under their stored names.
func (v *View) globalCounters(counters []algorithm.Charge) []algorithm.Charge {
	stored := storedCharges(counters...)
	return slices.DeleteFunc(stored, func(c algorithm.Charge) bool { return c.Rule.Scope != limit.ScopeGlobal })
}

// receiptsOf returns the receipts of the global counters. A receipt that outlived a reset would cover a
// later excess, which no other region counts.
func (v *View) receiptsOf(counters []algorithm.Charge) []algorithm.Charge {
	receipts := v.globalCounters(counters)
	for i := range receipts {
		receipts[i].Counter = v.cfg.Cluster.ReceiptOf(receipts[i].Counter)
	}
	return receipts
}

// ruleLabels returns the names that the counters' rules have in metrics.
func (c *Cluster) ruleLabels(counters []algorithm.Charge) []string {
	labels := make([]string, len(counters))
	for i, counter := range counters {
		labels[i] = c.Metrics.RuleLabel(counter.Rule.FullName())
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}

// loggedSubject returns the log fields that say whose counters a reset empties.
func (v *View) loggedSubject(req *limit.Request, targets *resetTargets) []any {
	if targets.hidesKey && v.cfg.Namer == nil && v.cfg.Privacy.LogClients {
		return []any{"client", counter.HideKey(req.Key)}
	}
	if !requests.IsForAccount(req) {
		return v.loggedClient(req.Key, req.Secret)
	}
	account := req.Attributes[limit.AccountAttribute]
	return append(v.loggedClient(account, false), "account", account)
}

// loggedValue is loggedSubject for an attribute or a descriptor, whose limits are in rows.
func (v *View) loggedValue(subject status.Subject, rows []row) []any {
	switch {
	case subject.Kind != status.DescriptorSubject || v.cfg.Namer != nil:
		return v.loggedClient(subject.Name, false)
	case len(rows) == 0: // nothing tells whether the value is a credential
		return nil
	}
	return v.loggedClient(rows[0].envoy.text, false)
}

// loggedDescriptors is loggedSubject for descriptors like plan=free,user=ann.
func (v *View) loggedDescriptors(descriptors []string) []any {
	shown := slices.Clone(descriptors)
	for i, text := range descriptors {
		d, _ := descriptor.Parse(text) // the caller has parsed it
		if !slices.ContainsFunc(d.Pairs, descriptor.Pair.IsCredential) || v.cfg.Namer != nil {
			continue
		}
		pairs := make([]string, len(d.Pairs))
		for k, p := range d.Pairs {
			p.Value = v.cfg.Privacy.ShowDescriptor(p)
			pairs[k] = p.String()
		}
		shown[i] = strings.Join(pairs, ",")
	}
	return v.loggedClient(strings.Join(shown, " "), false)
}

// loggedClient returns the log field that names a client. Any key may be an API key, so it is logged as it is only if
// the node logs the names of denied clients too, and never if it is marked secret.
func (v *View) loggedClient(name string, secret bool) []any {
	switch {
	case v.isHash(name) && v.cfg.Namer != nil && !secret:
		return []any{"client", name}
	case v.cfg.Privacy.LogClients && !secret:
		return []any{"client", v.cfg.Privacy.Show(name)}
	case v.cfg.Namer != nil:
		return []any{"client", v.cfg.Namer.Hash(name)}
	}
	return nil
}

// maxResetBatch is how many counters a reset empties at once. Each may have two stored names, and together they must not
// be more than the counters of one request.
const maxResetBatch = limit.MaxLimits / 2

// emptyCounters has the owners empty the counters, one list after another. It stops at the first batch that fails, unless
// that batch is for CORS preflights. Such a counter rarely exists and usually has another owner, so it must not keep a
// quota from being reset.
func (v *View) emptyCounters(ctx context.Context, lists ...[]algorithm.Charge) error {
	skipPreflights := false // after one failure, so that a silent owner delays the reset only once
	for _, batch := range resetBatches(lists) {
		isPreflight := isForPreflights(&batch[0])
		if isPreflight && skipPreflights {
			continue
		}
		if v.emptyBatch(ctx, batch) == nil {
			continue
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if isPreflight {
			skipPreflights = true
			continue
		}
		return front.NewProblem(http.StatusServiceUnavailable, "", "the owner of a counter did not confirm the reset; it is safe to retry")
	}
	return nil
}

func (v *View) emptyBatch(ctx context.Context, batch []algorithm.Charge) error {
	calls := make([]owner.Call, len(batch))
	for i, c := range batch {
		calls[i].Charge = algorithm.Charge{Counter: c.Counter, Rule: c.Rule, Mode: algorithm.Refund, Cost: limit.MaxCost}
		v.useRegionShare(&calls[i])
	}
	return v.cfg.Counters.DecideAll(ctx, storedCalls(calls), make([]limit.Verdict, len(calls)))
}

// resetBatches cuts each list into batches, and keeps the order.
func resetBatches(lists [][]algorithm.Charge) (batches [][]algorithm.Charge) {
	for _, list := range lists {
		for len(list) > 0 {
			n := 1
			for n < min(len(list), maxResetBatch) && mayShareBatch(&list[0], &list[n]) {
				n++
			}
			batches = append(batches, list[:n])
			list = list[n:]
		}
	}
	return batches
}

// mayShareBatch reports whether two counters can be emptied in any order, and whether their failures count alike.
func mayShareBatch(a, b *algorithm.Charge) bool {
	return a.Rule.IsBlock() == b.Rule.IsBlock() && isForPreflights(a) == isForPreflights(b)
}

func isForPreflights(c *algorithm.Charge) bool {
	_, found := counter.Name(c.Counter).CutPreflight()
	return found
}
