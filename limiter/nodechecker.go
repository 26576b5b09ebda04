package limiter

import (
	"context"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

// A nodeChecker has those methods of an embedded node that checks, waits and the middleware look for in a checker.
//
// gRPC links text/template, so the linker keeps every exported method of every type that an interface can reach. With
// the node itself as the checker, or in a field here, all programs would link backups, searches and the rest of the
// admin API. The linker does not look for types behind a func value.
type nodeChecker struct {
	check             func(context.Context, limit.Request) (limit.Verdict, error)
	checkLists        func(limit.Request) (limit.Verdict, bool)
	wait              func(context.Context, limit.Request) error
	refund            func(context.Context, limit.Request) (limit.Verdict, error)
	refundCharged     func(context.Context, limit.Request, limit.Verdict) (limit.Verdict, error)
	countedAttributes func() map[string]string
	unidentified      func(string)
}

func newNodeChecker(n *node.Node) *nodeChecker {
	return &nodeChecker{
		check:             n.Check,
		checkLists:        n.CheckLists,
		wait:              n.Wait,
		refund:            n.Refund,
		refundCharged:     n.RefundCharged,
		countedAttributes: n.CountedAttributes,
		unidentified:      n.Unidentified,
	}
}

func (c *nodeChecker) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return c.check(ctx, req)
}

func (c *nodeChecker) CheckLists(req limit.Request) (v limit.Verdict, listed bool) {
	return c.checkLists(req)
}

func (c *nodeChecker) Wait(ctx context.Context, req limit.Request) error { return c.wait(ctx, req) }

func (c *nodeChecker) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return c.refund(ctx, req)
}

func (c *nodeChecker) RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error) {
	return c.refundCharged(ctx, req, checked)
}

func (c *nodeChecker) CountedAttributes() map[string]string { return c.countedAttributes() }

func (c *nodeChecker) Unidentified(reason string) { c.unidentified(reason) }

// wholeChecker returns the embedded node itself, if there is one. It is for what the program may do with a checker, and
// for what a nodeChecker cannot do. Only the programs that call it link all methods of the node.
func (l *Limiter) wholeChecker() front.Checker {
	if l.embedded != nil {
		return l.embedded.node
	}
	return l.checker
}
