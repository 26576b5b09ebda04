package front

import (
	"context"
	"net/http"

	"github.com/ringlimit/ringlimit/limit"
)

// Resetter is an optional interface of a [Checker] that can reset clients. Nodes and clients implement it.
type Resetter interface {
	// Reset gives a client its whole quota back; see ringlimit.Node.Reset.
	Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error)
	// ResetDescriptors does the same for Envoy's descriptors, each written like plan=free,user=ann.
	ResetDescriptors(ctx context.Context, domain string, descriptors ...string) (limit.ResetResult, error)
}

// Searcher is a [Checker] that can search all counters of its cluster for those of a client. An operator may ask a
// server for that. It costs too much for the reports and resets that programs make for each request.
type Searcher interface {
	// SearchUsage is like [UsageReporter].Usage, but also finds the counters that req does not lead to.
	SearchUsage(ctx context.Context, req limit.Request) (limit.Usage, error)
	// ResetWith resets a client or descriptors. It searches only if req.Search is set.
	ResetWith(ctx context.Context, req ResetRequest) (limit.ResetResult, error)
}

// ResetRequest is a reset as a server receives it. It has either a client or descriptors.
type ResetRequest struct {
	Client limit.Request
	Rule   string

	Domain      string
	Descriptors []string

	Search bool   // also reset the client's counters that Client does not lead to, such as those of limits in code
	Author string // for the log and the history, such as "helpdesk at 10.0.0.7:5555"; empty except in the admin API
}

// Reset passes a reset to c. The error has status 501 if c is neither a [Searcher] nor a [Resetter].
func Reset(ctx context.Context, c Checker, req *ResetRequest) (limit.ResetResult, error) {
	if req.NamesDescriptors() && req.namesClient() {
		return limit.ResetResult{}, &limit.InputError{Field: "domain", Problem: "cannot be combined with key, route, tier, ip, attributes, limit, peek or rule; send only domain and descriptors"}
	}
	if searcher, ok := c.(Searcher); ok {
		return searcher.ResetWith(ctx, *req)
	}
	resetter, ok := c.(Resetter)
	switch {
	case !ok:
		return limit.ResetResult{}, NewProblem(http.StatusNotImplemented, "", "this server does not support resets; send the request to a node")
	case req.NamesDescriptors():
		return resetter.ResetDescriptors(ctx, req.Domain, req.Descriptors...)
	}
	return resetter.Reset(ctx, req.Client, req.Rule)
}

// NamesDescriptors reports whether the reset is for Envoy's descriptors.
func (r *ResetRequest) NamesDescriptors() bool { return r.Domain != "" || len(r.Descriptors) > 0 }

func (r *ResetRequest) namesClient() bool {
	c := &r.Client
	return c.Key != "" || c.Route != "" || c.Tier != "" || c.IP.IsValid() || len(c.Attributes) > 0 || c.Peek || c.Limit != nil || r.Rule != ""
}
