package server

import (
	"context"
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/envoy/descriptor"
	"github.com/ringlimit/ringlimit/internal/front/respond"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/overload/admission"
	"github.com/ringlimit/ringlimit/internal/transport/wire"
	"github.com/ringlimit/ringlimit/limit"
)

// checkQueue is an *admission.Queue. Tests replace it to overload a node without using the CPUs.
type checkQueue interface {
	Enter(ctx context.Context, checks int) (admission.Ticket, error)
	Leave(admission.Ticket)
	Busy() bool
	Stats() admission.Stats
}

// admit returns the node once a request with this number of checks may start. Unless there is an error, the
// caller must pass the ticket to p.queue.Leave. Only new checks are queued: rejecting a refund or a
// settlement would leave a counter wrong.
func (p *NodeProxy) admit(ctx context.Context, checks int) (*node.Node, admission.Ticket, error) {
	n, err := p.get()
	if err != nil {
		return nil, admission.Ticket{}, err
	}
	ticket, err := p.queue.Enter(ctx, checks)
	if errors.Is(err, admission.ErrOverloaded) {
		err = respond.NewOverloadProblem(wire.OverloadedMessage)
	}
	return n, ticket, err
}

// checkContext returns the context in which the node decides an admitted request.
func (p *NodeProxy) checkContext(ctx context.Context, ticket admission.Ticket) context.Context {
	if !ticket.Queued.IsZero() {
		ctx = admission.Extend(ctx, ticket.Queued, time.Now())
	}
	return p.markIfBusy(ctx)
}

// markIfBusy tells the node if it is short of CPU time, so that it spends less on checks that are late.
func (p *NodeProxy) markIfBusy(ctx context.Context) context.Context {
	if p.queue.Busy() {
		return admission.OnBusyNode(ctx)
	}
	return ctx
}

// skipQueue answers a check without queuing it, if the node is busy and already knows the verdict. A flood
// from a client that is over its limit then takes no room from other clients.
func (p *NodeProxy) skipQueue(req *limit.Request) (limit.Verdict, bool) {
	if !p.queue.Busy() {
		return limit.Verdict{}, false
	}
	n, err := p.get()
	if err != nil {
		return limit.Verdict{}, false
	}
	return n.Recall(*req, false)
}

// notAdmitted answers a check for which admit has returned n and err.
func notAdmitted(n *node.Node, req *limit.Request, err error) (limit.Verdict, error) {
	if front.IsOverloaded(err) {
		if v, ok := n.Recall(*req, true); ok {
			return v, nil
		}
	}
	return limit.Verdict{}, err
}

// recallEnvoy implements envoyfront.Config.Recall.
func (p *NodeProxy) recallEnvoy(req *descriptor.Request, shed bool) (descriptor.Response, bool) {
	n, err := p.get()
	if err != nil || !shed && !p.queue.Busy() {
		return descriptor.Response{}, false
	}
	return n.RecallDescriptors(req, shed)
}

// admitEnvoy implements envoyfront.Config.Admit.
func (p *NodeProxy) admitEnvoy(ctx context.Context, descriptors int) (done func(), err error) {
	_, ticket, err := p.admit(ctx, descriptors)
	if err != nil {
		return nil, err
	}
	return func() { p.queue.Leave(ticket) }, nil
}

// Queued returns how many requests have had to wait for a CPU since the server was created.
func (s *Server) Queued() uint64 { return s.node.queue.Stats().Queued }

func queueMetrics(q checkQueue) []*meter.Metric {
	return []*meter.Metric{
		meter.CounterFunc("ringlimit_overload_queued_total",
			"Requests that waited in the admission queue because the node's CPUs were busy. A batch counts as one request.",
			func() float64 { return float64(q.Stats().Queued) }),
		meter.CounterFunc("ringlimit_overload_rejected_total",
			"Requests that were shed because the admission queue was full, they waited in it for too long, or their callers gave up.",
			func() float64 { return float64(q.Stats().Rejected) }),
	}
}
