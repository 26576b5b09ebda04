package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/membership"
)

// secrets has a series for each secret of the cluster that a member says it accepts.
type secrets struct {
	members func() []membership.Member
}

var secretsDesc = prometheus.NewDesc("ringlimit_secret_members",
	"Number of members that accept a cluster secret. The label is the secret's ID, a short hash. During a rotation, remove the old secret once all members accept the new secret.",
	[]string{"secret"}, nil)

// Describe implements prometheus.Collector.
func (s secrets) Describe(to chan<- *prometheus.Desc) { to <- secretsDesc }

// Collect implements prometheus.Collector.
func (s secrets) Collect(to chan<- prometheus.Metric) {
	accepting := map[string]int{}
	for _, m := range s.members() {
		for _, id := range m.SecretIDs() {
			accepting[id]++
		}
	}
	for id, n := range accepting {
		to <- prometheus.MustNewConstMetric(secretsDesc, prometheus.GaugeValue, float64(n), id)
	}
}
