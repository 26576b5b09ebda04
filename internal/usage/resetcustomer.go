package usage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// ResetCustomer is Reset for an operator. It accepts a hashed name as the key, reports the limits with their figures,
// and can show what it would do. The author is for the log and the history.
func (v *View) ResetCustomer(ctx context.Context, asked status.ResetRequest, author string) (status.ResetReport, error) {
	set := v.cfg.Rules()
	if isValue(asked.Subject) {
		return v.resetValue(ctx, set, &asked, author)
	}
	req, err := v.resetRequest(set, &asked)
	if err != nil {
		return status.ResetReport{}, err
	}
	targets, err := v.findTargets(ctx, set, req, asked.Rule, true)
	if err != nil {
		return status.ResetReport{}, err
	}
	result, err := v.resetOrPreview(ctx, targets, asked.DryRun, author, v.loggedSubject(&req, &targets))
	if err != nil {
		return status.ResetReport{}, err
	}
	result.Blocked = targets.banned
	cleared := clearedRows(targets.active)
	report := status.ResetReport{DryRun: asked.DryRun, Cleared: v.clientLimits(set, req, cleared), Notes: resetNotes(&result, cleared)}
	if account := set.AccountOf(&req); account != "" && req.Key != "" && asked.Rule == "" {
		report.Notes = append(report.Notes, fmt.Sprintf("The limits of the account %q stay as they are.", account))
	}
	return report, nil
}

// resetValue is ResetCustomer for an attribute or a descriptor.
func (v *View) resetValue(ctx context.Context, set *rules.Set, asked *status.ResetRequest, author string) (status.ResetReport, error) {
	targets, err := v.valueTargets(ctx, set, asked)
	if err != nil {
		return status.ResetReport{}, err
	}
	result, err := v.resetOrPreview(ctx, targets, asked.DryRun, author, v.loggedValue(asked.Subject, targets.active))
	if err != nil {
		return status.ResetReport{}, err
	}
	cleared := clearedRows(targets.active)
	report := status.ResetReport{DryRun: asked.DryRun, Notes: resetNotes(&result, cleared)}
	for _, r := range cleared {
		report.Cleared = append(report.Cleared, v.clientLimit(&r, ""))
	}
	return report, nil
}

func (v *View) resetOrPreview(ctx context.Context, targets resetTargets, dryRun bool, author string, fields []any) (result limit.ResetResult, err error) {
	if !dryRun {
		return v.reset(ctx, targets, author, fields)
	}
	describeReset(&result, targets.active)
	return result, targets.missed
}

// resetRequest returns the request that describes the counters to reset.
func (v *View) resetRequest(set *rules.Set, asked *status.ResetRequest) (limit.Request, error) {
	req := withValues(limit.Request{Tier: asked.Tier, Route: asked.By[counter.ByRoute]}, asked.By)
	for label := range asked.By {
		isValidIP := (label == counter.ByIP || label == counter.ByBackstop) && withValues(limit.Request{}, asked.By).IP.IsValid()
		if !isValidIP && label != counter.ByRoute && !strings.HasPrefix(label, counter.ByAttribute) { // ignoring it would reset more than was meant
			return req, &limit.InputError{Field: "by", Problem: fmt.Sprintf("has an invalid entry %.64q; copy the field from a limit of the lookup", label)}
		}
	}
	req, err := v.requestOf(set, asked.Subject, req)
	if err == nil && v.needsPlainKey(set, subjectOf(&req)) {
		err = &limit.InputError{Field: "subject", Problem: "is a hash, but with names: both a reset needs the key itself"}
	}
	return req, err
}

// clearedRows returns one row for each limit whose usage a reset removes.
func clearedRows(rows []row) []row {
	seen := map[string]bool{}
	return onePerLimit(slices.DeleteFunc(slices.Clone(rows), func(r row) bool {
		skip := !r.needsReset() || seen[string(r.winner.Counter)]
		seen[string(r.winner.Counter)] = seen[string(r.winner.Counter)] || !skip
		return skip
	}))
}

// resetNotes returns what an operator should know about a reset, beside the limits that it clears.
func resetNotes(result *limit.ResetResult, cleared []row) (notes []string) {
	if result.Blocked {
		notes = append(notes, "A ban still denies the customer. A reset does not lift it.")
	}
	if slices.ContainsFunc(cleared, func(r row) bool { return r.InUse > 0 }) {
		notes = append(notes, "Running requests keep what they hold.")
	}
	if slices.ContainsFunc(cleared, func(r row) bool { return r.Shared }) {
		notes = append(notes, "All clients share this limit, so the reset affects all of them.")
	}
	if result.Global {
		notes = append(notes, "Global limits are reset in all regions. The figures cover only this region.")
	}
	if len(result.UnreachedNodes) > 0 {
		notes = append(notes, "These nodes did not answer, and may deny the customer for 5 more seconds: "+strings.Join(result.UnreachedNodes, ", ")+".")
	}
	if len(result.UnreachedRegions) > 0 {
		notes = append(notes, "These regions did not confirm the reset, so repeat it: "+strings.Join(result.UnreachedRegions, ", ")+".")
	}
	return notes
}
