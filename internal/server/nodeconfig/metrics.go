package nodeconfig

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/internal/base/buildinfo"
)

// Metrics returns the metrics about the version of the program, and about the files that the node reads.
func (in *Inputs) Metrics() []prometheus.Collector {
	all := append(in.Credentials.Metrics(), buildMetric())
	if in.RuleFile != nil {
		all = append(all, in.RuleFile.Metric())
	}
	return all
}

func buildMetric() prometheus.Collector {
	b := buildinfo.Read()
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "ringlimit_build_info", Help: "Always 1. The labels give the version of the program.",
		ConstLabels: prometheus.Labels{"version": b.Version, "revision": b.Revision, "goversion": b.Go},
	}, func() float64 { return 1 })
}
