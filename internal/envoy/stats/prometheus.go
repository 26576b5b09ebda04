package stats

import (
	"cmp"
	"fmt"
	"maps"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/statsd_exporter/pkg/mapper"
	"go.yaml.in/yaml/v4"

	"github.com/ringlimit/ringlimit/internal/files/yamlfile"
)

// DefaultMapping gives the names and labels that Envoy's service has in Prometheus.
const DefaultMapping = `
defaults: {match_type: regex}
mappings:
  - match: '^ratelimit\.service\.rate_limit\.(.*)\.domain_not_found$'
    name: ratelimit_service_rate_limit_domain_not_found
    labels: {domain: $1}
  - match: '^ratelimit\.service\.rate_limit\.([^.]*)\.([^.]*)(?:\.([^.]*).*)?\.(\w+)$'
    name: ratelimit_service_rate_limit_$4
    labels: {domain: $1, key1: $2, key2: $3}
  - match: '^ratelimit\.service\.call\.should_rate_limit\.(\w+)$'
    name: ratelimit_service_should_rate_limit_error
    labels: {err_type: $1}
  - match: '^ratelimit_server\.(\w+)\.total_requests$'
    name: ratelimit_service_total_requests
    labels: {grpc_method: $1}
`

// MaxMappingBytes is the size of the largest mapping: about a thousand rules.
const MaxMappingBytes = 256 << 10

// maxMappingSize limits a mapping with its aliases written out.
var maxMappingSize = yamlfile.Size{Values: MaxMappingBytes, Bytes: 2 * MaxMappingBytes, Depth: 32}

// Collector shows the counters to Prometheus, by a mapping in the format of its statsd_exporter. One that
// is not mapped keeps its name, with underscores.
func (s *Stats) Collector(mapping string) (prometheus.Collector, error) {
	c := &collector{stats: s, series: map[string]*series{}}
	if len(mapping) > MaxMappingBytes {
		return nil, fmt.Errorf("the mapping has %d bytes; at most %d are allowed", len(mapping), MaxMappingBytes)
	}
	mapping, err := withoutTimers(mapping)
	if err != nil {
		return nil, err
	}
	return c, c.mapper.InitFromYAMLString(mapping)
}

// withoutTimers drops the old fields for timers, which the library refuses, and which Envoy Gateway's mapping
// has. Only counters are mapped here.
func withoutTimers(mapping string) (string, error) {
	var file struct {
		Defaults map[string]any
		Mappings []map[string]any
	}
	doc, err := yamlfile.Load([]byte(mapping), maxMappingSize)
	if doc.Root == nil {
		return "", err
	}
	if err := doc.Root.Decode(&file); err != nil {
		return "", err
	}
	for _, fields := range append(file.Mappings, file.Defaults) {
		maps.DeleteFunc(fields, func(name string, _ any) bool { return name == "timer_type" || name == "buckets" || name == "quantiles" })
	}
	text, err := yaml.Marshal(file)
	return string(text), err
}

type collector struct {
	stats  *Stats
	mapper mapper.MetricMapper

	mu     sync.Mutex
	mapped int                // how many of the counters are in series
	series map[string]*series // by name and labels
}

// series is the sum of all counters that are mapped alike.
type series struct {
	desc     *prometheus.Desc
	counters []*counter
}

// Describe implements prometheus.Collector. Which metrics there will be is not known ahead.
func (*collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c *collector) Collect(to chan<- prometheus.Metric) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for all := c.stats.all(); c.mapped < len(all); c.mapped++ {
		c.add(all[c.mapped])
	}
	for _, s := range c.series {
		var sum float64
		for _, counter := range s.counters {
			sum += float64(counter.Load())
		}
		// A mapping may make a name that is none. That must not cost the scrape all others.
		if m, err := prometheus.NewConstMetric(s.desc, prometheus.CounterValue, sum); err == nil {
			to <- m
		}
	}
	c.stats.durations.Collect(to)
}

func (c *collector) add(counter *counter) {
	name := counter.name
	mapping, labels, found := c.mapper.GetMapping(name, mapper.MetricTypeCounter)
	if found {
		if mapping.Action == mapper.ActionTypeDrop {
			return
		}
		name = mapping.Name
	}
	maps.DeleteFunc(labels, func(_, value string) bool { return value == "" }) // the same series as without
	desc := prometheus.NewDesc(mapper.EscapeMetricName(name), "As Envoy's rate limit service counts it.", nil, labels)
	s := cmp.Or(c.series[desc.String()], &series{desc: desc})
	s.counters, c.series[desc.String()] = append(s.counters, counter), s
}
