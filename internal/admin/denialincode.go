package admin

import (
	"context"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/limit"
)

// denialInCode returns the verdict of a limit in code that denies the client of req, if there is one. The rules do not
// lead to such a limit, so only a lookup finds it.
func denialInCode(ctx context.Context, n *node.Node, req limit.Request) (limit.Verdict, bool) {
	subject := status.Subject{Name: req.Key}
	if req.Literal {
		subject.Kind = status.KeySubject
	}
	found, err := n.FindCustomer(ctx, subject, limit.Request{})
	if err != nil { // the rules still have an answer
		return limit.Verdict{}, false
	}
	for _, l := range found.Limits {
		if l.Origin != status.OriginCode || l.State != status.LimitUsedUp {
			continue
		}
		return limit.Verdict{
			Rule: &limit.Rule{Tier: limit.CallerTier, Name: l.Name}, Source: limit.SourceOwner, Limit: l.Limit,
			RetryAfter: max(0, l.RetryAt.Sub(found.Time)), ResetAfter: max(0, l.ResetAt.Sub(found.Time)),
		}, true
	}
	return limit.Verdict{}, false
}
