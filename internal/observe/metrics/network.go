package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringlimit/ringlimit/internal/status"
)

// network shows the split wait and the node's broken links.
type network struct {
	read func() status.Network
}

var (
	splitWaitDesc = prometheus.NewDesc("ringlimit_split_wait_seconds",
		"Time until this node takes over the counters of several silent members, or 0 if it is not waiting.", nil, nil)
	withdrawnDesc = prometheus.NewDesc("ringlimit_withdrawn",
		"1 while this node owns no counters because of broken links to other members.", nil, nil)
	brokenLinksDesc = prometheus.NewDesc("ringlimit_broken_links",
		"Living members to which this node has a broken link. The kind label is peer (the peer port), gossip (the whole gossip port) or udp.",
		[]string{"kind"}, nil)
)

// Describe implements prometheus.Collector.
func (n network) Describe(to chan<- *prometheus.Desc) {
	to <- splitWaitDesc
	to <- withdrawnDesc
	to <- brokenLinksDesc
}

// Collect implements prometheus.Collector.
func (n network) Collect(to chan<- prometheus.Metric) {
	faults := n.read()
	to <- prometheus.MustNewConstMetric(splitWaitDesc, prometheus.GaugeValue, float64(faults.WaitSeconds))
	to <- prometheus.MustNewConstMetric(withdrawnDesc, prometheus.GaugeValue, oneIf(faults.Withdrawn))
	for kind, count := range map[string]int{
		"peer":   len(faults.Relayed) + len(faults.Unreachable),
		"gossip": len(faults.NoGossip),
		"udp":    len(faults.NoUDP),
	} {
		to <- prometheus.MustNewConstMetric(brokenLinksDesc, prometheus.GaugeValue, float64(count), kind)
	}
}
