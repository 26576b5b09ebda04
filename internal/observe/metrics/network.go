package metrics

import (
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/status"
)

// networkMetrics show the split wait and the node's broken links.
func networkMetrics(read func() status.Network) []*meter.Metric {
	return []*meter.Metric{
		meter.GaugeFunc("ringlimit_split_wait_seconds",
			"Time until this node takes over the counters of several silent members, or 0 if it is not waiting.",
			func() float64 { return float64(read().WaitSeconds) }),
		meter.GaugeFunc("ringlimit_withdrawn",
			"1 while this node owns no counters because of broken links to other members.",
			func() float64 { return oneIf(read().Withdrawn) }),
		meter.Gauges("ringlimit_broken_links",
			"Living members to which this node has a broken link. The kind label is peer (the peer port), gossip (the whole gossip port) or udp.",
			[]string{"kind"}, func(s *meter.Scrape) {
				faults := read()
				s.Add(float64(len(faults.Relayed)+len(faults.Unreachable)), "peer")
				s.Add(float64(len(faults.NoGossip)), "gossip")
				s.Add(float64(len(faults.NoUDP)), "udp")
			}),
	}
}
