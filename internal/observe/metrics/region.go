package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/internal/status"
)

// region has the series about other regions, and none if the cluster is no region.
type region struct {
	read func() *status.Region
}

var (
	linkUpDesc = prometheus.NewDesc("ringlimit_region_link_up",
		"1 while this node can borrow quota from the region, otherwise 0. To see why a link is down, run ringlimit status.", []string{"region"}, nil)
	roundTripDesc = prometheus.NewDesc("ringlimit_region_link_round_trip_seconds",
		"Latest round-trip time to the region. The series is absent while the region is disconnected.", []string{"region"}, nil)
	limitsDifferDesc = prometheus.NewDesc("ringlimit_region_limits_differ",
		"1 if this node has found a global limit that is defined differently in the given region, otherwise 0. To see which limit, run ringlimit status.", []string{"region"}, nil)
	borrowingDesc = prometheus.NewDesc("ringlimit_region_borrowing",
		"Counters for which this node borrows quota from other regions.", nil, nil)
	waitingDesc = prometheus.NewDesc("ringlimit_region_waiting",
		"Regions that have not received your latest change to the list of regions. Until they receive the change, this region's share of a global limit cannot grow.", nil, nil)
)

// Describe implements prometheus.Collector.
func (r region) Describe(to chan<- *prometheus.Desc) {
	to <- linkUpDesc
	to <- roundTripDesc
	to <- limitsDifferDesc
	to <- borrowingDesc
	to <- waitingDesc
}

// Collect implements prometheus.Collector.
func (r region) Collect(to chan<- prometheus.Metric) {
	is := r.read()
	if is == nil {
		return
	}
	to <- prometheus.MustNewConstMetric(borrowingDesc, prometheus.GaugeValue, float64(is.Borrowing))
	to <- prometheus.MustNewConstMetric(waitingDesc, prometheus.GaugeValue, float64(len(is.WaitsFor)))
	for _, l := range is.Links {
		to <- prometheus.MustNewConstMetric(linkUpDesc, prometheus.GaugeValue, oneIf(l.Up), l.Region)
		to <- prometheus.MustNewConstMetric(limitsDifferDesc, prometheus.GaugeValue, oneIf(is.DisagreesWith(l.Region)), l.Region)
		if l.Up { // a 0 would look like a fast link
			to <- prometheus.MustNewConstMetric(roundTripDesc, prometheus.GaugeValue, l.RoundTripMS/1000, l.Region)
		}
	}
}
