package meter

import (
	"slices"
	"strings"
	"sync"

	dto "github.com/prometheus/client_model/go"
)

// A Registry is a set of metrics with different names. The zero value is empty, and it is safe for concurrent use.
type Registry struct {
	mu      sync.Mutex
	metrics []*Metric // sorted by name
}

// NewRegistry returns a registry with these metrics.
func NewRegistry(metrics ...*Metric) *Registry {
	r := new(Registry)
	r.Register(metrics...)
	return r
}

// Register adds metrics. It panics if a name is taken.
func (r *Registry) Register(metrics ...*Metric) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range metrics {
		i, taken := slices.BinarySearchFunc(r.metrics, m, func(a, b *Metric) int { return strings.Compare(a.Name, b.Name) })
		if taken {
			panic("meter: two metrics have the name " + m.Name)
		}
		r.metrics = slices.Insert(r.metrics, i, m)
	}
}

// Unregister removes metrics. It ignores those that are not registered.
func (r *Registry) Unregister(metrics ...*Metric) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.metrics = slices.DeleteFunc(r.metrics, func(m *Metric) bool { return slices.Contains(metrics, m) })
}

// Metrics returns the registered metrics, sorted by name.
func (r *Registry) Metrics() []*Metric {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.metrics)
}

// Gather implements [Gatherer]. It leaves out the metrics that have no series, and never fails.
func (r *Registry) Gather() ([]*dto.MetricFamily, error) {
	var families []*dto.MetricFamily
	for _, m := range r.Metrics() {
		if series := m.Series(); len(series) > 0 {
			families = append(families, &dto.MetricFamily{Name: new(m.Name), Help: new(m.Help), Type: new(m.Type), Metric: series})
		}
	}
	return families, nil
}
