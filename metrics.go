package ringlimit

import (
	dto "github.com/prometheus/client_model/go"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
)

// Metrics are the metrics of a node or a limiter; see docs/reference/metrics.md. Package promlimit adds them to a
// Prometheus registry.
type Metrics meter.Registry

// Metrics returns the node's metrics. They are empty after the node has left its cluster.
func (n *Node) Metrics() *Metrics { return (*Metrics)(n.internal().Registry()) }

// A Gatherer provides a program's own metrics to an admin handler. Every prometheus.Gatherer is one, such as
// prometheus.DefaultGatherer or a registry.
type Gatherer interface {
	Gather() ([]*dto.MetricFamily, error)
}
