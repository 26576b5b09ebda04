package limiter

import (
	"errors"
	"net/http"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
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

// metricsHandler serves the metrics in the format that the scraper asks for. Importing package promhttp instead would
// add 300 kB to every program, even if the program never calls [Limiter.Admin].
func metricsHandler(metrics prometheus.Gatherer) http.HandlerFunc {
	formats := []expfmt.Format{
		expfmt.NewFormat(expfmt.TypeProtoDelim),
		expfmt.NewFormat(expfmt.TypeProtoText),
		expfmt.NewFormat(expfmt.TypeProtoCompact),
		expfmt.NewFormat(expfmt.TypeTextPlain),
	}
	return func(w http.ResponseWriter, r *http.Request) {
		families, err := metrics.Gather()
		if err != nil {
			http.Error(w, "cannot gather the metrics: "+err.Error(), http.StatusInternalServerError)
			return
		}
		format := expfmt.NegotiateAccept(r.Header, formats...)
		w.Header().Set("Content-Type", string(format))
		encoder := expfmt.NewEncoder(w, format)
		for _, family := range families {
			if err := encoder.Encode(family); err != nil {
				panic(http.ErrAbortHandler) // so that the scraper does not take a part for the whole
			}
		}
	}
}
