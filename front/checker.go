// Package front has the [Checker] interface, through which a middleware decides requests, and the errors that become
// responses. The middleware for net/http is in its subpackage httpfront, and the gRPC interceptors are in grpclimit.
package front

import (
	"context"

	"github.com/ringlimit/ringlimit/limit"
)

// Checker decides requests. Nodes and clients implement it. It is safe for concurrent use.
//
// A denied request is a verdict, not an error. Both methods return a *[limit.InputError] for an
// invalid request, which is not counted, and the context's error if that ends first.
type Checker interface {
	Check(ctx context.Context, req limit.Request) (limit.Verdict, error)
	// Refund refunds req.Cost, but never more than was taken. After a *[limit.RefundError], the refund
	// may have been lost and must not be retried. After any other error, the refund was not sent.
	Refund(ctx context.Context, req limit.Request) (limit.Verdict, error)
}
