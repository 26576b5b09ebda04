package client

import (
	"context"
	"errors"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/failfast"
	"github.com/ringlimit/ringlimit/limit"
)

// asShadow turns a verdict into that of a dry run, if the request is one. Nodes of 0.7.0 and earlier ignore
// CallerLimit.Shadow and enforce the limit. They count in the same counter, so only their answer has to change.
func asShadow(req *limit.Request, v *limit.Verdict) {
	if !req.IsShadow() || v.Rule == nil || v.Reason == limit.Blocked {
		return
	}
	limits := slices.Clone(v.Limits())
	if limits == nil {
		limits = []limit.Verdict{*v}
	}
	for i := range limits {
		rule := *limits[i].Rule // other verdicts share it
		rule.Shadow = true
		limits[i].Rule = &rule
	}
	*v = limit.Combine(limits)
}

// allowUnanswered returns the verdict and error of a check as they are, unless the check is a dry run that no node
// has answered. That request is allowed, and its entry in Limits has the reason Unavailable. A refused token stays
// an error, because the dry run would otherwise count nothing without anybody noticing.
func allowUnanswered(ctx context.Context, req *limit.Request, v limit.Verdict, err error) (limit.Verdict, error) {
	if err == nil || !req.IsShadow() || !isOutage(err) || ctx.Err() != nil || failfast.Marked(ctx) {
		return v, err
	}
	rule := &limit.Rule{Tier: limit.CallerTier, Name: req.Limit.Name, Shadow: true}
	return limit.Combine([]limit.Verdict{{Rule: rule, Reason: limit.Unavailable}}), nil
}

// isOutage reports whether an error means that the nodes are unreachable, slow or overloaded.
func isOutage(err error) bool {
	if _, refused := errors.AsType[refusedError](err); refused || errors.Is(err, ErrClosed) {
		return false
	}
	temporary, ok := errors.AsType[interface {
		error
		Unavailable() bool
	}](err)
	return ok && temporary.Unavailable()
}
