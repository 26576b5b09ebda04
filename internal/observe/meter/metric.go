// Package meter defines metrics, and serves them in Prometheus's formats.
//
// It uses Prometheus's data model and encoders, but not its client library. That library imports expvar, which
// publishes the command line on the default mux of every program that links it.
package meter

import (
	"slices"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// A Metric is a named set of series, which are read at each scrape.
type Metric struct {
	Name   string
	Help   string
	Type   dto.MetricType
	Labels []string

	read func(*Scrape)
}

// Counters returns a counter whose series are those that read adds.
func Counters(name, help string, labels []string, read func(*Scrape)) *Metric {
	return &Metric{Name: name, Help: help, Type: dto.MetricType_COUNTER, Labels: labels, read: read}
}

// Gauges returns a gauge whose series are those that read adds.
func Gauges(name, help string, labels []string, read func(*Scrape)) *Metric {
	return &Metric{Name: name, Help: help, Type: dto.MetricType_GAUGE, Labels: labels, read: read}
}

// CounterFunc returns a counter without labels.
func CounterFunc(name, help string, value func() float64) *Metric {
	return Counters(name, help, nil, func(s *Scrape) { s.Add(value()) })
}

// GaugeFunc returns a gauge without labels.
func GaugeFunc(name, help string, value func() float64) *Metric {
	return Gauges(name, help, nil, func(s *Scrape) { s.Add(value()) })
}

// Series returns the current series, sorted by their labels.
func (m *Metric) Series() []*dto.Metric {
	scrape := Scrape{metric: m}
	m.read(&scrape)
	slices.SortFunc(scrape.series, func(a, b *dto.Metric) int {
		return slices.CompareFunc(a.Label, b.Label, compareValues)
	})
	return scrape.series
}

func compareNames(a, b *dto.LabelPair) int  { return strings.Compare(a.GetName(), b.GetName()) }
func compareValues(a, b *dto.LabelPair) int { return strings.Compare(a.GetValue(), b.GetValue()) }

// A Scrape collects the series of one metric.
type Scrape struct {
	metric *Metric
	series []*dto.Metric
}

// Add adds a series. It takes one value for each of the metric's labels, in their order.
func (s *Scrape) Add(value float64, labels ...string) { s.AddSince(time.Time{}, value, labels...) }

// AddSince is like Add. For a counter, it also reports when the counting began.
func (s *Scrape) AddSince(since time.Time, value float64, labels ...string) {
	series := new(dto.Metric)
	for i, name := range s.metric.Labels {
		series.Label = append(series.Label, &dto.LabelPair{Name: &name, Value: &labels[i]})
	}
	slices.SortFunc(series.Label, compareNames)
	switch {
	case s.metric.Type == dto.MetricType_GAUGE:
		series.Gauge = &dto.Gauge{Value: &value}
	case since.IsZero():
		series.Counter = &dto.Counter{Value: &value}
	default:
		series.Counter = &dto.Counter{Value: &value, CreatedTimestamp: timestamppb.New(since)}
	}
	s.series = append(s.series, series)
}
