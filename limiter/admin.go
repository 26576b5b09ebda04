package limiter

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/admin"
	"github.com/ringlimit/ringlimit/limit"
)

// Admin returns a handler for the dashboard, /metrics and every command of the ringlimit program.
// Mount it at the root of a server of its own:
//
//	go http.ListenAndServe("127.0.0.1:7704", rl.Admin())
//
// Unless RINGLIMIT_ADMIN_TOKEN_FILE is set, the handler answers only callers on this machine.
// If it is set, every caller needs a token, except for /metrics and the dashboard's static files.
// /metrics includes the program's own metrics in Prometheus's default registry.
//
// If the Limiter comes from [New], the handler answers with status 501.
func (l *Limiter) Admin() http.Handler {
	e := l.embedded
	if e == nil {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			front.NewProblem(http.StatusNotImplemented, "", "this program did not start its node with limiter.Open; use the admin address of a node").Write(w)
		})
	}
	s := e.inputs.Settings
	metrics := prometheus.Gatherers{e.metrics, prometheus.DefaultGatherer}
	cfg := adminfront.Config{Metrics: metricsHandler(metrics), IgnorePathCase: s.IgnorePathCase}
	if s.AdminTokenFile != "" {
		cfg.NamedTokens = e.inputs.Credentials.AdminTokens
	}
	return admin.Embedded(cfg, e.editor, e.identity, commands{e.node, &l.declared})
}

// commands extends a node's resets and usage reports, which cover the rules, to the program's own limits.
type commands struct {
	*ringlimit.Node
	declared *declaredLimits
}

// limitsFor returns the program's limits that a command covers in addition to the rules.
func (c commands) limitsFor(req *limit.Request) []limit.CallerLimit {
	if req.Limit != nil || req.Key == "" {
		return nil
	}
	return c.declared.all()
}

func (c commands) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	usage, err := c.Node.Usage(ctx, req)
	if err != nil {
		return usage, err
	}
	for _, callerLimit := range c.limitsFor(&req) {
		req.Limit = &callerLimit
		more, err := c.Node.Usage(ctx, req)
		if err != nil {
			return limit.Usage{}, err
		}
		usage.Limits = append(usage.Limits, more.Limits...)
		usage.Incomplete = usage.Incomplete || more.Incomplete
	}
	return usage, nil
}

func (c commands) Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error) {
	limits := c.limitsFor(&req)
	if rule != "" {
		limits = slices.DeleteFunc(limits, func(l limit.CallerLimit) bool { return l.Name != rule })
	}
	result, err := c.Node.Reset(ctx, req, rule)
	invalid, _ := errors.AsType[*limit.InputError](err)
	isNoRule := invalid != nil && invalid.Field == "rule"
	switch {
	case isNoRule && len(limits) == 0:
		return result, &limit.InputError{Field: "rule", Problem: invalid.Problem + "; the limits in this program's code are: " + c.declared.names()}
	case err != nil && !isNoRule:
		return result, err
	}
	for _, callerLimit := range limits {
		req.Limit = &callerLimit
		more, err := c.Node.Reset(ctx, req, "")
		if err != nil {
			return limit.ResetResult{}, err
		}
		result.Rules = append(result.Rules, more.Rules...)
		result.Cleared = append(result.Cleared, more.Cleared...)
		result.UnreachedNodes = append(result.UnreachedNodes, more.UnreachedNodes...)
		result.Blocked = result.Blocked || more.Blocked
	}
	slices.Sort(result.UnreachedNodes)
	result.UnreachedNodes = slices.Compact(result.UnreachedNodes)
	return result, nil
}
