package metrics

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/reports"
	"github.com/ringlimit/ringlimit/internal/observe/meter"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/driver"
)

// Node reads a node's state while somebody scrapes.
type Node struct {
	Borrows   bool // it admits by leases
	Leases    func() int
	Holds     func() int // of its own requests
	Reports   *reports.Queue
	Region    func() *status.Region // gives nil if the cluster is no region
	Network   func() status.Network
	Members   func() []membership.Member
	Namesakes func() []membership.Member // other processes that run under this node's name
	Discovery func() string              // the kind of problem that keeps the node from finding the other instances, or ""
	Rules     func() membership.RulesSummary
	// RulesFile gives broken, waiting or applied, or nothing without configured rules; and the
	// names of the nodes that they wait for.
	RulesFile  func() (state string, waitsFor []string)
	Counters   func() owner.Stats
	Full       func() bool  // the node is refusing new counters
	Forgotten  func() int64 // how many shares of on_failure: local were dropped to make room
	Partitions func() driver.Stats
	Expect     int
	LogDropped func() int64
	Warnings   func() []string // those that the status shows
	Waiting    func() string   // why the node does not serve yet, or ""
	HasLimits  func() bool     // it has rules, or its program has limits in code
}

func (n *Node) metrics() []*meter.Metric {
	return slices.Concat(n.stateMetrics(), rulesFileMetrics(n.RulesFile), regionMetrics(n.Region), networkMetrics(n.Network))
}

func (n *Node) stateMetrics() []*meter.Metric {
	gauge := meter.GaugeFunc
	return []*meter.Metric{
		n.namesakes(),
		n.discovery(),
		secretMembers(n.Members),
		zoneMembers(n.Members),
		meter.CounterFunc("ringlimit_log_dropped_total",
			"Log lines that the node dropped because the log was too slow or could not be written.",
			func() float64 { return float64(n.LogDropped()) }),
		gauge("ringlimit_warnings", "Warnings that ringlimit status shows for this node, for example about a wrong setting or an outdated node.",
			func() float64 { return float64(len(n.Warnings())) }),
		gauge("ringlimit_waiting", "1 while this node has started but is not serving yet. To see why, run ringlimit status.",
			func() float64 { return oneIf(n.Waiting() != "") }),
		gauge("ringlimit_limits_configured", "1 if this node has rules, or is embedded in a program that has limits in code.",
			func() float64 { return oneIf(n.HasLimits()) }),
		gauge("ringlimit_members", "Cluster members that this node sees, including itself.",
			func() float64 { return float64(len(n.Members())) }),
		gauge("ringlimit_members_expected", "Expected number of nodes (the expect setting), or 0 if unset.",
			func() float64 { return float64(n.Expect) }),
		gauge("ringlimit_members_owning", "Members that are serving and that own counters, according to this node.",
			func() float64 { return float64(len(membership.View{Members: n.Members()}.Owners())) }),
		gauge("ringlimit_rules_version", "Version of the latest rule change that this node has seen, or 0 if the rules come only from the rule file.",
			func() float64 { return float64(n.Rules().Version) }),
		gauge("ringlimit_partitions_owned", "Ring partitions (groups of counters) that this node currently owns.",
			func() float64 { return float64(n.Counters().Holding) }),
		gauge("ringlimit_leases", "Leases (quota borrowed from a counter's owner) that this node has or is requesting.",
			func() float64 { return float64(n.Leases()) }),
		gauge("ringlimit_counters", "Counters in memory.",
			func() float64 { return float64(n.Counters().Counters) }),
		gauge("ringlimit_counter_bytes", "Memory used by counters and holds, in bytes.",
			func() float64 { return float64(n.Counters().Bytes) }),
		gauge("ringlimit_counter_bytes_max", "The value of ringlimit_counter_bytes at which the node creates no more counters. It is below the memory setting, because the node keeps room to take over from a failed node or zone.",
			func() float64 { return float64(n.Counters().MaxBytes) }),
		gauge("ringlimit_counter_memory_full", "1 if this node has refused a new counter within about the last minute, because the counter memory was full.",
			func() float64 { return oneIf(n.Full()) }),
		meter.CounterFunc("ringlimit_fallback_forgotten_total",
			"Shares that on_failure had counted and that were dropped from the overflow table to make room. Each may have given its client one more share.",
			func() float64 { return float64(n.Forgotten()) }),
		gauge("ringlimit_partitions_acquiring", "Ring partitions that are assigned to this node but have not been handed off to it yet.",
			func() float64 { return float64(n.Partitions().Acquiring) }),
		gauge("ringlimit_partitions_unguarded", "Ring partitions on this node that have no complete replica, or whose replica is in this node's zone although there is another zone.",
			func() float64 { return float64(n.Partitions().Unguarded) }),
		gauge("ringlimit_replication_lag_seconds", "Age of the oldest counter update that has not reached its replica, or 0 if there is none.",
			func() float64 { return time.Duration(n.Partitions().Lag).Seconds() }),
		gauge("ringlimit_fenced", "1 while this node has stopped deciding checks because another node may have taken over its counters.",
			func() float64 { return oneIf(n.Partitions().Fenced) }),
		gauge("ringlimit_fallback_report_bytes", "Memory used by reports of requests that on_failure allowed, while the reports wait to be sent to their owners, in bytes.",
			func() float64 { return float64(n.Reports.Bytes()) }),
		meter.CounterFunc("ringlimit_fallback_unreported_total",
			"Total cost of requests that on_failure allowed and that will never be counted, because the memory for reports was full.",
			func() float64 { return float64(n.Reports.Dropped()) }),
		meter.CounterFunc("ringlimit_counters_refused_total",
			"Counters that could not be created because the counter memory was full. Checks on these counters were decided by on_failure.",
			func() float64 { return float64(n.Counters().Refused) }),
		meter.Counters("ringlimit_evictions_total",
			"Counters removed from memory because their usage had returned to zero. The label is always reason=fresh.",
			[]string{"reason"}, func(s *meter.Scrape) { s.Add(float64(n.Counters().Dropped), "fresh") }),
	}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (n *Node) discovery() *meter.Metric {
	return meter.Gauges("ringlimit_discovery_failing",
		"1 while a node of an elastic cluster fails to find the other instances: DNS does not list it (unlisted), or lists instances that it cannot reach (unreachable).",
		[]string{"reason"}, func(s *meter.Scrape) {
			problem := n.Discovery()
			for _, reason := range []string{"unlisted", "unreachable"} {
				s.Add(oneIf(problem == reason), reason)
			}
		})
}

// namesakes has a series for each other process under the node's name, and none as a rule.
func (n *Node) namesakes() *meter.Metric {
	return meter.Gauges("ringlimit_namesakes",
		"1 for each other process that uses this node's name. Give each process its own name.",
		[]string{"id", "gossip", "peer", "http"}, func(s *meter.Scrape) {
			for _, m := range n.Namesakes() {
				s.Add(1, string(m.ID), m.Gossip, m.Peer, m.HTTP)
			}
		})
}
