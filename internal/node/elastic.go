package node

import (
	"net"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/transport/address"
)

// A cluster is elastic if a platform decides how many nodes it has, and lists them under one DNS name. No number of
// nodes is then a quorum, and a node that has vanished will not return with its counters. So the first node serves
// alone, and nobody waits for silent members. Every other cluster is fixed.

// elastic reports whether the node belongs to an elastic cluster.
func (c *Config) elastic() bool { return c.listedInDNS() && c.DataDir == "" }

// listedInDNS reports whether only DNS says how many nodes the cluster has.
func (c *Config) listedInDNS() bool { return c.joinName() != "" && c.Expect == 0 }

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
