package metrics

import (
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/status"
)

// regionMetrics have the series about other regions, and none if the cluster is no region.
func regionMetrics(read func() *status.Region) []*meter.Metric {
	ofRegion := func(name, help string, value func(*status.Region) int) *meter.Metric {
		return meter.Gauges(name, help, nil, func(s *meter.Scrape) {
			if region := read(); region != nil {
				s.Add(float64(value(region)))
			}
		})
	}
	ofLinks := func(name, help string, add func(*meter.Scrape, *status.Region, status.Link)) *meter.Metric {
		return meter.Gauges(name, help, []string{"region"}, func(s *meter.Scrape) {
			if region := read(); region != nil {
				for _, link := range region.Links {
					add(s, region, link)
				}
			}
		})
	}
	return []*meter.Metric{
		ofRegion("ringlimit_region_borrowing",
			"Counters for which this node borrows quota from other regions.",
			func(r *status.Region) int { return r.Borrowing }),
		ofRegion("ringlimit_region_waiting",
			"Regions that have not received your latest change to the list of regions. Until they receive the change, this region's share of a global limit cannot grow.",
			func(r *status.Region) int { return len(r.WaitsFor) }),
		ofLinks("ringlimit_region_link_up",
			"1 while this node can borrow quota from the region, otherwise 0. To see why a link is down, run ringlimit status.",
			func(s *meter.Scrape, _ *status.Region, l status.Link) { s.Add(oneIf(l.Up), l.Region) }),
		ofLinks("ringlimit_region_limits_differ",
			"1 if this node has found a global limit that is defined differently in the given region, otherwise 0. To see which limit, run ringlimit status.",
			func(s *meter.Scrape, r *status.Region, l status.Link) {
				s.Add(oneIf(r.DisagreesWith(l.Region)), l.Region)
			}),
		ofLinks("ringlimit_region_link_round_trip_seconds",
			"Latest round-trip time to the region. The series is absent while the region is disconnected.",
			func(s *meter.Scrape, _ *status.Region, l status.Link) {
				if l.Up { // a 0 would look like a fast link
					s.Add(l.RoundTripMS/1000, l.Region)
				}
			}),
	}
}
