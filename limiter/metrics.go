package limiter

import (
	"net/http"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
)

// Metrics returns the node's metrics, so that a service can show them on its own /metrics:
//
//	prometheus.MustRegister(promlimit.Collector(rl.Metrics()))
//
// With a separate cluster, the metrics cover the checks that no server has decided. If the Limiter comes from [New],
// there are no metrics.
func (l *Limiter) Metrics() *ringlimit.Metrics { return (*ringlimit.Metrics)(l.registry()) }

func (l *Limiter) registry() *meter.Registry {
	if l.servers != nil {
		return l.servers.metrics
	}
	if l.embedded == nil {
		return meter.NewRegistry()
	}
	return l.embedded.node.Registry()
}

// metricsHandler serves the Limiter's metrics and the program's own, which may include the Limiter's too.
func (l *Limiter) metricsHandler(own []ringlimit.Gatherer) http.Handler {
	sources := []meter.Gatherer{l.registry()}
	for _, gatherer := range own {
		sources = append(sources, gatherer)
	}
	return meter.Handler(sources...)
}
