package backend

import (
	"context"

	"github.com/ringlimit/ringlimit/limit"
)

// ResetRequest is a reset as a server receives it. It has either a client or descriptors.
type ResetRequest struct {
	Client limit.Request
	Rule   string

	Domain      string
	Descriptors []string

	Search bool   // also reset the client's counters that Client does not lead to, such as those of limits in code
	Author string // for the log and the history, such as "helpdesk at 10.0.0.7:5555"; empty except in the admin API
}

// Reset passes a reset to n, unless it names both a client and descriptors.
func Reset(ctx context.Context, n Node, req *ResetRequest) (limit.ResetResult, error) {
	if req.NamesDescriptors() && req.namesClient() {
		return limit.ResetResult{}, &limit.InputError{Field: "domain", Problem: "cannot be combined with key, route, tier, ip, attributes, limit, peek or rule; send only domain and descriptors"}
	}
	return n.ResetWith(ctx, *req)
}

// NamesDescriptors reports whether the reset is for Envoy's descriptors.
func (r *ResetRequest) NamesDescriptors() bool { return r.Domain != "" || len(r.Descriptors) > 0 }

func (r *ResetRequest) namesClient() bool {
	c := &r.Client
	return c.Key != "" || c.Route != "" || c.Tier != "" || c.IP.IsValid() || len(c.Attributes) > 0 || c.Peek || c.Limit != nil || r.Rule != ""
}
