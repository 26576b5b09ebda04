package front

import (
	"context"
	"net/http"

	"github.com/ringlimit/ringlimit/internal/base/searching"
	"github.com/ringlimit/ringlimit/limit"
)

// Resetter is an optional interface of a [Checker] that can reset clients. Nodes and clients implement it.
type Resetter interface {
	// Reset gives a client its whole quota back; see ringlimit.Node.Reset.
	Reset(ctx context.Context, req limit.Request, rule string) (limit.ResetResult, error)
	// ResetDescriptors does the same for Envoy's descriptors, each written like plan=free,user=ann.
	ResetDescriptors(ctx context.Context, domain string, descriptors ...string) (limit.ResetResult, error)
}

// ResetRequest is a reset as a server receives it. It has either a client or descriptors.
type ResetRequest struct {
	Client limit.Request
	Rule   string

	Domain      string
	Descriptors []string
}

// Reset passes a reset to c. The error has status 501 if c is not a [Resetter].
func Reset(ctx context.Context, c Checker, req *ResetRequest) (limit.ResetResult, error) {
	resetter, ok := c.(Resetter)
	switch {
	case !ok:
		return limit.ResetResult{}, NewProblem(http.StatusNotImplemented, "", "this server does not support resets; send the request to a node")
	case req.Domain == "" && len(req.Descriptors) == 0:
		return resetter.Reset(searching.OnlyIfWanted(ctx), req.Client, req.Rule)
	case req.namesClient():
		return limit.ResetResult{}, &limit.InputError{Field: "domain", Problem: "cannot be combined with key, route, tier, ip, attributes, limit, peek or rule; send only domain and descriptors"}
	}
	return resetter.ResetDescriptors(ctx, req.Domain, req.Descriptors...)
}

func (r *ResetRequest) namesClient() bool {
	c := &r.Client
	return c.Key != "" || c.Route != "" || c.Tier != "" || c.IP.IsValid() || len(c.Attributes) > 0 || c.Peek || c.Limit != nil || r.Rule != ""
}
