// Package promtext reads the text format of Prometheus for tests and benchmarks.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package promtext

import (
	"io"
	"maps"
	"slices"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// Metrics has one sample for each series.
type Metrics []*model.Sample

// Parse reads a page of metrics.
func Parse(page io.Reader) (Metrics, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(page)
	if err != nil {
		return nil, err
	}
	samples, err := expfmt.ExtractSamples(new(expfmt.DecodeOptions), slices.Collect(maps.Values(families))...)
	return Metrics(samples), err
}

// Named returns the series of one metric.
func (m Metrics) Named(name string) Metrics { return m.With(model.MetricNameLabel, name) }

// With returns the series whose label has the value.
func (m Metrics) With(label, value string) Metrics { return m.By(label)[value] }

// By groups the series by their values of a label.
func (m Metrics) By(label string) map[string]Metrics {
	groups := map[string]Metrics{}
	for _, sample := range m {
		value := string(sample.Metric[model.LabelName(label)])
		groups[value] = append(groups[value], sample)
	}
	return groups
}

// Sum adds up series whose values are whole numbers.
func (m Metrics) Sum() (sum int64) {
	for _, sample := range m {
		sum += int64(sample.Value)
	}
	return sum
}
