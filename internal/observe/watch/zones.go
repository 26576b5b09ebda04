package watch

import (
	"fmt"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
)

const (
	// maxReplicaLoad is the highest replica load that causes no warning. Three nodes in two zones have this load,
	// and cannot be spread more evenly.
	maxReplicaLoad = 2
	// startedTogether is how far apart nodes may start and still count as the cluster's first nodes.
	startedTogether = time.Minute
)

// ofZones reports zones that are missing, uneven or all the same. Nodes that only forward checks need no zone.
func (f *findings) ofZones() {
	var owners []status.Node
	sizes := map[string]int{}
	for _, n := range f.Nodes {
		if n.Partitions > 0 {
			owners = append(owners, n)
			sizes[n.Zone]++
		}
	}
	if len(owners) < 2 || sizes[""] == len(owners) {
		return
	}

	// Scripts wait for a healthy status between restarts, so a warning would stop the rollout that sets the zones.
	severity := status.Warning
	if f.rolloutInProgress(owners) {
		severity = status.Notice
	}
	switch {
	case sizes[""] > 0:
		f.at(severity, "No zone is set on",
			"A counter and its replica may be in the same zone. Set the zone on every node that owns counters, and restart the nodes one at a time.",
			func(n *status.Node) bool { return n.Partitions > 0 && n.Zone == "" })
	case len(sizes) == 1:
		f.add(status.Notice, fmt.Sprintf("All counters and their replicas are in the zone %q", owners[0].Zone),
			"If another zone is down, bring its nodes back. If there is no other zone, use each node's host or rack as its zone (zoneFrom: host in the Helm chart).")
	default:
		f.ofUnevenZones(severity, sizes)
		f.ofMajorityZone(severity, sizes, len(owners))
	}
}

// ofMajorityZone warns if one of three or more zones has most of the owners. An owner there needs an answer from
// another zone, so the loss of a minority of the nodes can stop all the others.
func (f *findings) ofMajorityZone(severity status.Severity, sizes map[string]int, owners int) {
	for zone, size := range sizes {
		if len(sizes) >= 3 && 2*size > owners {
			f.add(severity, fmt.Sprintf("The zone %q has %d of %d owners", zone, size, owners),
				"If the nodes in the other zones go silent together, on_failure decides every check until split_wait has passed. Run about the same number of nodes in each zone.")
		}
	}
}

func (f *findings) ofUnevenZones(severity status.Severity, sizes map[string]int) {
	loads := replicaLoads(sizes)
	highest := 0.0
	for _, load := range loads {
		highest = max(highest, load)
	}
	const roundingError = 1e-9
	f.at(severity, fmt.Sprintf("Uneven zones put up to %.1f times the usual number of replicas on", highest),
		"These nodes need more memory and CPU than the others. Run about the same number of nodes in each zone.",
		func(n *status.Node) bool { return n.Partitions > 0 && loads[n.Zone] > maxReplicaLoad+roundingError })
}

// replicaLoads estimates how many replicas a node in each zone keeps, relative to the average node. Its argument
// is the number of owners in each of two or more zones.
//
// The replicas of a zone are spread evenly over the nodes outside it. For example, with zones of three nodes and
// one node, the single node has a load of 3, and the others have a load of 1/3.
func replicaLoads(sizes map[string]int) map[string]float64 {
	owners := 0
	for _, size := range sizes {
		owners += size
	}
	loads := map[string]float64{}
	for from, size := range sizes {
		for to := range sizes {
			if to != from {
				loads[to] += float64(size) / float64(owners-size)
			}
		}
	}
	return loads
}

// rolloutInProgress reports whether an owner is restarting, has recently restarted, or was recently added to the
// running cluster.
func (f *findings) rolloutInProgress(owners []status.Node) bool {
	if f.restarting() > 0 {
		return true
	}
	for _, n := range owners {
		if f.Time.Sub(n.Started) >= recently {
			continue
		}
		restarted := slices.ContainsFunc(f.Departures, func(d status.Departure) bool { return d.Node == n.ID })
		added := slices.ContainsFunc(owners, func(other status.Node) bool {
			return other.Silent == "" && n.Started.Sub(other.Started) > startedTogether
		})
		if restarted || added {
			return true
		}
	}
	return false
}
