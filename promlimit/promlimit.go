// Package promlimit adds ringlimit's metrics to a registry of Prometheus's client library:
//
//	prometheus.MustRegister(promlimit.Collector(rl.Metrics()))
//
// That library adds /debug/vars, which shows the program's command line, to [net/http.DefaultServeMux]. So a program that
// imports it, directly or through this package, must serve a mux of its own.
package promlimit

import (
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
)

// Collector returns a collector for the metrics of a limiter or a node. To register the metrics of several nodes in one
// registry, give each a label with [prometheus.WrapRegistererWith]. To register a node in place of one that has
// stopped, unregister the old collector first.
func Collector(metrics *ringlimit.Metrics) prometheus.Collector {
	c := &collector{registry: (*meter.Registry)(metrics), descs: map[*meter.Metric]*prometheus.Desc{}}
	for _, m := range c.registry.Metrics() {
		c.descs[m] = prometheus.NewDesc(m.Name, m.Help, m.Labels, nil)
	}
	return c
}

// A collector keeps its descriptions after the node has removed its metrics, because they identify it to Unregister.
type collector struct {
	registry *meter.Registry
	descs    map[*meter.Metric]*prometheus.Desc
}

// Describe implements [prometheus.Collector].
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	for _, desc := range c.descs {
		to <- desc
	}
}

// Collect implements [prometheus.Collector].
func (c *collector) Collect(to chan<- prometheus.Metric) {
	for _, m := range c.registry.Metrics() {
		for _, data := range m.Series() {
			to <- series{c.descs[m], data}
		}
	}
}

// series is a [prometheus.Metric] that has already been read.
type series struct {
	desc *prometheus.Desc
	data *dto.Metric
}

func (s series) Desc() *prometheus.Desc { return s.desc }

func (s series) Write(to *dto.Metric) error {
	proto.Merge(to, s.data)
	return nil
}
