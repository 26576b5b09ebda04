// Package fronttest has the fake checkers and the requests that the tests of the servers and the middleware share.
package fronttest

import (
	"context"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/sidebyside"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/wait"
	"github.com/ringlimit/ringlimit/limit"
)

// Node makes a node of a checker that has only the methods that its test needs. CheckAll, EachLimits and Reserve have
// defaults. A call of any other missing method panics.
func Node(c front.Checker) backend.Node {
	probed := backend.Probe(c)
	node := partialNode{Checker: c, Local: probed.Local, Acquirer: probed.Acquirer}
	node.keeper, _ = c.(keeper)
	node.explainer, _ = c.(explainer)
	node.usageReporter, _ = c.(usageReporter)
	if probed.Clock == nil {
		return node
	}
	return struct {
		backend.Node
		backend.Clock
	}{node, probed.Clock}
}

type partialNode struct {
	front.Checker
	backend.Local

	// These are nil if the checker lacks their methods.
	wait.Acquirer
	keeper
	explainer
	usageReporter
}

type keeper interface {
	Keep(*limit.Hold, time.Duration) string
	Settle(context.Context, string, int64) error
	Renew(context.Context, []string, time.Duration) ([]string, error)
}

type explainer interface {
	CheckExplained(context.Context, limit.Request) (limit.Verdict, []byte, error)
}

type usageReporter interface {
	Usage(context.Context, limit.Request) (limit.Usage, error)
}

func (n partialNode) CheckAll(ctx context.Context, reqs []limit.Request, answer func(int, *limit.Verdict, error)) {
	if c, ok := n.Checker.(interface {
		CheckAll(context.Context, []limit.Request, func(int, *limit.Verdict, error))
	}); ok {
		c.CheckAll(ctx, reqs, answer)
		return
	}
	var answering sync.Mutex
	var verdict limit.Verdict // shared by all answers, so that tests can count the server's allocations
	sidebyside.Run(len(reqs), func(i int) (string, bool) { return reqs[i].Key, true }, func(i int) {
		v, err := n.Check(ctx, reqs[i])
		answering.Lock()
		defer answering.Unlock()
		verdict = v
		answer(i, &verdict, err)
	})
}

func (n partialNode) EachLimits(reqs []limit.Request, each func([]*algorithm.Rule)) {
	if c, ok := n.Checker.(interface {
		EachLimits([]limit.Request, func([]*algorithm.Rule))
	}); ok {
		c.EachLimits(reqs, each)
		return
	}
	var limits []*algorithm.Rule
	if _, holds := n.Checker.(reserver); holds {
		limits = []*algorithm.Rule{{Estimate: 1}} // so that the server calls Reserve
	}
	for range reqs {
		each(limits)
	}
}

type reserver interface {
	Reserve(context.Context, limit.Request) (*limit.Hold, limit.Verdict, error)
}

func (n partialNode) Reserve(ctx context.Context, req limit.Request) (*limit.Hold, limit.Verdict, error) {
	if c, ok := n.Checker.(reserver); ok {
		return c.Reserve(ctx, req)
	}
	v, err := n.Check(ctx, req)
	return nil, v, err
}

func (n partialNode) RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error) {
	return backend.Probe(n.Checker).RefundCharged(ctx, req, checked)
}

func (n partialNode) SearchUsage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return n.Usage(ctx, req)
}

func (n partialNode) ResetWith(ctx context.Context, req backend.ResetRequest) (limit.ResetResult, error) {
	return backend.Probe(n.Checker).Reset(ctx, req.Client, req.Rule)
}
