package server

import (
	"context"
	"errors"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/base/admission"
)

// admit returns the node once a request with this number of checks may start. Unless there is an error, the
// caller must pass the ticket to p.queue.Leave. Only new checks are queued: rejecting a refund or a
// settlement would leave a counter wrong.
func (p *NodeProxy) admit(ctx context.Context, checks int) (*ringlimit.Node, admission.Ticket, error) {
	n, err := p.get()
	if err != nil {
		return nil, admission.Ticket{}, err
	}
	ticket, err := p.queue.Enter(ctx, checks)
	if errors.Is(err, admission.ErrOverloaded) {
		err = front.NewProblem(http.StatusServiceUnavailable, "", "the node is overloaded; the check was not counted")
	}
	return n, ticket, err
}

// admitEnvoy implements envoyfront.Config.Admit.
func (p *NodeProxy) admitEnvoy(ctx context.Context, descriptors int) (done func(), err error) {
	_, ticket, err := p.admit(ctx, descriptors)
	if err != nil {
		return nil, err
	}
	return func() { p.queue.Leave(ticket) }, nil
}

func queueMetrics(q *admission.Queue) []prometheus.Collector {
	return []prometheus.Collector{
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "ringlimit_overload_queued_total",
			Help: "Requests that waited in the admission queue because the node's CPUs were busy. A batch counts as one request.",
		}, func() float64 { return float64(q.Stats().Queued) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "ringlimit_overload_rejected_total",
			Help: "Requests that were not decided because the admission queue was full, they waited in it for a second, or their callers gave up.",
		}, func() float64 { return float64(q.Stats().Rejected) }),
	}
}
