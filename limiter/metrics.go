package limiter

import (
	"errors"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// Metrics returns the node's metrics, so that a service can show them on its own /metrics:
//
//	prometheus.MustRegister(rl.Metrics())
//
// With a separate cluster, the metrics cover the checks that no server has decided. If the Limiter comes from [New],
// the collector has no metrics.
func (l *Limiter) Metrics() prometheus.Collector {
	if l.servers != nil {
		return l.servers.metrics
	}
	if l.embedded == nil {
		return prometheus.NewRegistry()
	}
	return l.embedded.metrics
}

// withDefaultRegistry adds the metrics of Prometheus's default registry, which may have the node's metrics too.
func withDefaultRegistry(node prometheus.Gatherer) prometheus.GathererFunc {
	return func() ([]*dto.MetricFamily, error) {
		families, nodeErr := node.Gather()
		others, othersErr := prometheus.DefaultGatherer.Gather()
		for _, other := range others {
			isSame := func(family *dto.MetricFamily) bool { return family.GetName() == other.GetName() }
			if !slices.ContainsFunc(families, isSame) {
				families = append(families, other)
			}
		}
		return families, errors.Join(nodeErr, othersErr)
	}
}

// metricsHandler serves the metrics in the format that the scraper asks for.
func metricsHandler(metrics prometheus.Gatherer) http.Handler {
	return promhttp.HandlerFor(metrics, promhttp.HandlerOpts{})
}
