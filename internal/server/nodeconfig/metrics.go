package nodeconfig

import (
	"github.com/ringlimit/ringlimit/internal/node/buildinfo"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
)

// Metrics returns the metrics about the version of the program, and about the files that the node reads.
func (in *Inputs) Metrics() []*meter.Metric {
	all := append(in.Credentials.Metrics(), buildMetric())
	if in.RuleFile != nil {
		all = append(all, in.RuleFile.Metric())
	}
	return all
}

func buildMetric() *meter.Metric {
	b := buildinfo.Read()
	return meter.Gauges("ringlimit_build_info", "Always 1. The labels give the version of the program.",
		[]string{"version", "revision", "goversion"}, func(s *meter.Scrape) { s.Add(1, b.Version, b.Revision, b.Go) })
}
