package metrics

import (
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/membership"
)

// secretMembers has a series for each secret of the cluster that a member says it accepts.
func secretMembers(members func() []membership.Member) *meter.Metric {
	return meter.Gauges("ringlimit_secret_members",
		"Number of members that accept a cluster secret. The label is the secret's ID, a short hash. During a rotation, remove the old secret once all members accept the new secret.",
		[]string{"secret"}, func(s *meter.Scrape) {
			accepting := map[string]int{}
			for _, m := range members() {
				for _, id := range m.SecretIDs() {
					accepting[id]++
				}
			}
			for id, n := range accepting {
				s.Add(float64(n), id)
			}
		})
}
