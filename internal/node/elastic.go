package node

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/address"
	"github.com/ringlimit/ringlimit/internal/node/discovery"
	"github.com/ringlimit/ringlimit/membership/gossip"
	"github.com/ringlimit/ringlimit/status"
)

// A cluster is elastic if a platform decides how many nodes it has, and lists them under one DNS name. No number of
// nodes is then a quorum, and a node that has vanished will not return with its counters. So the first node serves
// alone, and nobody waits for silent members. Every other cluster is fixed.

// elastic reports whether the node belongs to an elastic cluster.
func (c *Config) elastic() bool { return c.joinName() != "" && c.Expect == 0 && c.DataDir == "" }

func (c *Config) kind() status.Kind {
	if c.elastic() {
		return status.Elastic
	}
	return status.Fixed
}

// joinName returns the DNS name in a join list that has no other entry, or "". The name localhost does not count,
// because no platform maintains it.
func (c *Config) joinName() string {
	if len(c.Join) != 1 {
		return ""
	}
	name := c.Join[0]
	if host, _, err := net.SplitHostPort(name); err == nil {
		name = host
	}
	_, isIP := address.Parse(name)
	if isIP || address.LoopbackHost(name) {
		return ""
	}
	return name
}

// serviceName returns the name that keeps this node apart from other services with the same secret, or "" if nothing
// has to. An operator who names the cluster has already said which nodes belong together. A forwarder often belongs to
// another service than the owners, and knows them by another name. A second process has the name of its service.
func (c *Config) serviceName() string {
	if !c.elastic() || c.Cluster != defaultCluster || c.Forwarder && c.firstProcess == "" {
		return ""
	}
	return c.joinName()
}

const (
	// unansweredTime is how long a node of an elastic cluster tries the addresses that DNS lists before it serves
	// alone. The addresses may be stale, but the node's sidecar or network policy may also not be ready yet.
	unansweredTime = 5 * time.Second
	// lookupFailureTime is the same wait if DNS fails. The other nodes are then probably serving.
	lookupFailureTime = 60 * time.Second
)

// mayServeAlone reports whether a node of an elastic cluster has looked for other nodes long enough. self is the node's
// gossip address.
func mayServeAlone(search *gossip.Search, self string, waited time.Duration) bool {
	var needed time.Duration
	for target, err := range search.Errors {
		switch {
		case target == self, errors.Is(err, gossip.ErrNoHost):
		case !slices.Contains(search.Listed, target):
			needed = lookupFailureTime
		case slices.Contains(search.Listed, self) && !sameFamily(target, self):
			// With dual-stack DNS, each node is listed once in each family.
		default: // even if the node itself answered, because a load balancer may choose another node next time
			needed = max(needed, unansweredTime)
		}
	}
	return waited >= needed
}

// logIfDNSMayBeStale reports that a node starts alone, unless DNS lists it as the only node. That becomes a warning only if it lasts.
func (j *joiner) logIfDNSMayBeStale() {
	if why := causes(j.gossip().Search().Errors); why != "" {
		j.logger.Info("this node is counting alone until DNS lists other nodes; that is normal for the first instance of a service",
			"reason", "no member was found"+why)
	}
}

// warnIfApart warns once a minute while a node of an elastic cluster fails to find the other instances.
func (j *joiner) warnIfApart(now time.Time) {
	problem := j.host.observeDiscovery(now)
	switch {
	case problem.Text == "" && !j.warnedAt.IsZero():
		j.warnedAt = time.Time{}
		j.logger.Info("DNS no longer shows instances that are apart from this node")
	case problem.Text != "" && now.Sub(j.warnedAt) >= silenceTime:
		j.warnedAt = now
		j.logger.Warn("this node does not share its limits with all instances, so each may allow the whole limit", "reason", problem.Text)
	}
}

// sameFamily reports whether two ip:port addresses are both IPv4 or both IPv6.
func sameFamily(a, b string) bool {
	first, _ := netip.ParseAddrPort(a)
	second, _ := netip.ParseAddrPort(b)
	return first.Addr().Is4() == second.Addr().Is4()
}

func (n *Node) observeDiscovery(now time.Time) discovery.Problem {
	return n.roster.ObserveDiscovery(now)
}
