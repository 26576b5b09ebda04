package metrics

import (
	"strings"

	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/membership"
)

// zoneMembers has a series for each zone in which a member owns counters. The label is not called zone, because
// scrapers and programs that embed a node often add a label of that name.
func zoneMembers(members func() []membership.Member) *meter.Metric {
	return meter.Gauges("ringlimit_zone_members",
		"Members in each zone that are serving and that own counters, according to this node. The label is empty for members without a zone.",
		[]string{"member_zone"}, func(s *meter.Scrape) {
			sizes := map[string]int{}
			for _, m := range members() {
				if m.Owns() {
					sizes[strings.ToValidUTF8(m.Zone, "?")]++ // an invalid label would fail the scrape
				}
			}
			for zone, size := range sizes {
				s.Add(float64(size), zone)
			}
		})
}
