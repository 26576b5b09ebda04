package metrics

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/membership"
)

// zones has a series for each zone in which a member owns counters.
type zones struct {
	members func() []membership.Member
}

// The label is not called zone, because scrapers and programs that embed a node often add a label of that name.
var zonesDesc = prometheus.NewDesc("ringlimit_zone_members",
	"Members in each zone that are serving and that own counters, according to this node. The label is empty for members without a zone.",
	[]string{"member_zone"}, nil)

// Describe implements prometheus.Collector.
func (z zones) Describe(to chan<- *prometheus.Desc) { to <- zonesDesc }

// Collect implements prometheus.Collector.
func (z zones) Collect(to chan<- prometheus.Metric) {
	sizes := map[string]int{}
	for _, m := range z.members() {
		if m.Owns() {
			sizes[strings.ToValidUTF8(m.Zone, "?")]++ // an invalid label would cause a panic
		}
	}
	for zone, size := range sizes {
		to <- prometheus.MustNewConstMetric(zonesDesc, prometheus.GaugeValue, float64(size), zone)
	}
}
