package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/backend"
	"github.com/ringlimit/ringlimit/internal/front/gate"
	"github.com/ringlimit/ringlimit/internal/front/httpapi"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// NodeProxy represents the node for the services, which start earlier: while the node joins,
// probes must see that the process is alive, but not ready.
type NodeProxy struct {
	initial     func() *rules.Set // the rules to show until the node has started
	queue       checkQueue
	current     atomic.Pointer[node.Node]
	draining    atomic.Bool
	lastRequest atomic.Int64 // time of the last request while draining, in Unix nanoseconds
	dismissal   dismissal
}

var _ backend.Node = (*NodeProxy)(nil)

// These errors are reasons why a server is not ready.
var (
	ErrJoining  = errors.New("joining")
	ErrDraining = errors.New("draining")
)

// startDraining makes the node not ready, and begins to record requests.
func (p *NodeProxy) startDraining() {
	p.noteRequest()
	p.draining.Store(true)
}

func (p *NodeProxy) noteRequest() { p.lastRequest.Store(time.Now().UnixNano()) }

// sinceLastRequest returns the time since the last request to a draining node.
func (p *NodeProxy) sinceLastRequest() time.Duration {
	return time.Since(time.Unix(0, p.lastRequest.Load()))
}

// ready returns why the node takes no requests, or nil.
func (p *NodeProxy) ready() error {
	n := p.current.Load()
	switch {
	case p.draining.Load():
		return ErrDraining
	case n == nil:
		return ErrJoining
	}
	return n.Ready()
}

// Serving returns why the node is not a serving member of its cluster, or nil.
func (p *NodeProxy) Serving() error {
	n := p.current.Load()
	if n == nil {
		return ErrJoining
	}
	return n.Serving()
}

// Withdrawn returns why load balancers and clients should prefer other nodes although this node is ready, or nil.
// It must not fail a liveness probe or break a connection, because the node still answers.
func (p *NodeProxy) Withdrawn() error {
	n := p.current.Load()
	if n == nil {
		return nil
	}
	return n.Withdrawn()
}

// partitioned returns the network fault that /readyz?serving shows, or nil.
func (p *NodeProxy) partitioned() error {
	n := p.current.Load()
	if n == nil {
		return nil
	}
	return n.Partitioned()
}

// acceptsStreams returns why new streams are refused, or nil. A draining node accepts them,
// because load balancers send clients until they notice that it is not ready.
func (p *NodeProxy) acceptsStreams() error {
	if err := p.ready(); err != ErrDraining {
		return cmp.Or(err, p.dismissal.cause())
	}
	return nil
}

// warnings returns the warnings for /readyz.
func (p *NodeProxy) warnings() []string {
	if n := p.current.Load(); n != nil {
		return n.Warnings()
	}
	return nil
}

func (p *NodeProxy) get() (*node.Node, error) {
	if p.draining.Load() {
		p.noteRequest()
	}
	if n := p.current.Load(); n != nil {
		return n, nil
	}
	return nil, front.NewProblem(http.StatusServiceUnavailable, "", "the node is joining its cluster; try again, or try another node")
}

// onNode passes a call that is never queued on to the node.
func onNode[Result any](p *NodeProxy, call func(*node.Node) (Result, error)) (result Result, err error) {
	n, err := p.get()
	if err != nil {
		return result, err
	}
	result, err = call(n)
	return result, translateLeft(err)
}

// Check implements front.Checker.
func (p *NodeProxy) Check(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	if v, ok := p.skipQueue(&req); ok {
		return v, nil
	}
	n, ticket, err := p.admit(ctx, 1)
	if err != nil {
		return notAdmitted(n, &req, err)
	}
	defer p.queue.Leave(ticket)
	v, err := n.Check(p.checkContext(ctx, ticket), req)
	return v, translateLeft(err)
}

// CheckAll implements backend.Node. A batch never skips the queue: to look for known verdicts first
// would cost nearly as much as to decide it.
func (p *NodeProxy) CheckAll(ctx context.Context, reqs []limit.Request, answer func(i int, v *limit.Verdict, err error)) {
	n, ticket, err := p.admit(ctx, len(reqs))
	if err != nil {
		for i := range reqs {
			v, err := notAdmitted(n, &reqs[i], err)
			answer(i, &v, err)
		}
		return
	}
	defer p.queue.Leave(ticket)
	n.CheckAll(p.checkContext(ctx, ticket), reqs, func(i int, v *limit.Verdict, err error) { answer(i, v, translateLeft(err)) })
}

// CheckDescriptors implements envoyfront.Checker. The call has already passed admitEnvoy.
func (p *NodeProxy) CheckDescriptors(ctx context.Context, req *descriptor.Request) (descriptor.Response, error) {
	return onNode(p, func(n *node.Node) (descriptor.Response, error) { return n.CheckDescriptors(p.markIfBusy(ctx), req) })
}

// Refund implements front.Checker.
func (p *NodeProxy) Refund(ctx context.Context, req limit.Request) (limit.Verdict, error) {
	return onNode(p, func(n *node.Node) (limit.Verdict, error) { return n.Refund(ctx, req) })
}

// Unidentified implements backend.Local. Until there is a node, all requests are refused
// anyway.
func (p *NodeProxy) Unidentified(reason string) {
	if n := p.current.Load(); n != nil {
		n.Unidentified(reason)
	}
}

// CountedAttributes implements backend.Local.
func (p *NodeProxy) CountedAttributes() map[string]string { return p.rules().CountedAttributes() }

// CheckLists implements backend.Local.
func (p *NodeProxy) CheckLists(req limit.Request) (v limit.Verdict, listed bool) {
	if n := p.current.Load(); n != nil {
		return n.CheckLists(req)
	}
	return v, false
}

// RefundCharged implements backend.Node.
func (p *NodeProxy) RefundCharged(ctx context.Context, req limit.Request, checked limit.Verdict) (limit.Verdict, error) {
	return onNode(p, func(n *node.Node) (limit.Verdict, error) { return n.RefundCharged(ctx, req, checked) })
}

// EachLimits implements backend.Node.
func (p *NodeProxy) EachLimits(reqs []limit.Request, each func(limits []*algorithm.Rule)) {
	if n := p.current.Load(); n != nil {
		n.EachLimits(reqs, each)
	}
}

// translateLeft turns ErrLeft into a response that sends the client to another node.
func translateLeft(err error) error {
	if errors.Is(err, node.ErrLeft) {
		return front.NewProblem(http.StatusServiceUnavailable, "", "the node has left its cluster; try another node")
	}
	return err
}

// CheckExplained implements Explainer of httpfront and grpcfront.
func (p *NodeProxy) CheckExplained(ctx context.Context, req limit.Request) (limit.Verdict, []byte, error) {
	n, ticket, err := p.admit(ctx, 1)
	if err != nil {
		v, err := notAdmitted(n, &req, err)
		if err != nil {
			return v, nil, err
		}
		explanation, err := n.ExplainJSON(req)
		return v, explanation, err
	}
	defer p.queue.Leave(ticket)
	v, explanation, err := n.CheckExplained(p.checkContext(ctx, ticket), req)
	return v, explanation, translateLeft(err)
}

func (p *NodeProxy) rules() *rules.Set {
	if n := p.current.Load(); n != nil {
		return n.Rules()
	}
	return p.initial()
}

// LimitsJSON implements httpapi.Limits.
func (p *NodeProxy) LimitsJSON() []byte { return p.limits().LimitsJSON() }

// TierJSON implements httpapi.Limits.
func (p *NodeProxy) TierJSON(tier string) ([]byte, bool) { return p.limits().TierJSON(tier) }

// limits returns the node's rules, or its initial rules until it has started.
func (p *NodeProxy) limits() httpapi.Limits {
	if n := p.current.Load(); n != nil {
		return n
	}
	return p.initial()
}

// initialRules returns a function that returns the rules to show until the node has started. Few callers ask so early,
// so the rules are made on first use.
func initialRules(configured *rules.Set, identity *gate.Identity) func() *rules.Set {
	return sync.OnceValue(func() *rules.Set {
		set := configured.WithoutSecretClients().HidingDomainValues()
		if identity.HasCredentialKeys() {
			return set.HidingKeys()
		}
		return set
	})
}

// Usage implements backend.Node.
func (p *NodeProxy) Usage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return onNode(p, func(n *node.Node) (limit.Usage, error) { return n.Usage(ctx, req) })
}

// SearchUsage implements backend.Node.
func (p *NodeProxy) SearchUsage(ctx context.Context, req limit.Request) (limit.Usage, error) {
	return onNode(p, func(n *node.Node) (limit.Usage, error) { return n.SearchUsage(ctx, req) })
}

// ResetWith implements backend.Node.
func (p *NodeProxy) ResetWith(ctx context.Context, req backend.ResetRequest) (limit.ResetResult, error) {
	return onNode(p, func(n *node.Node) (limit.ResetResult, error) { return n.ResetWith(ctx, req) })
}
