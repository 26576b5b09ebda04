package cluster

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/chaos/names"
)

// A Service is a program that embeds a node. All its replicas get the same arguments and variables, so only their
// host names and IP addresses tell them apart.
type Service struct {
	Binary string
	Args   []string
}

// serviceCommand returns the command that runs the node as a replica of the service. The node's own flags go to the
// service. The cluster's flags are meant for ringlimit, so they become variables.
func (n *Node) serviceCommand() []string {
	c := n.cluster
	withHostName := []string{"unshare", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, n.Name}
	withVariables := []string{"env", "RINGLIMIT_JOIN=" + names.Name, "RINGLIMIT_SECRET=" + c.secretText}
	for _, flag := range c.Flags {
		withVariables = append(withVariables, variable(flag))
	}
	// The harness runs all sidecars. With only a pod's share of the CPU, it would delay the whole network.
	program := []string{"nice", "-n", "15", c.Service.Binary}
	return slices.Concat(n.place.Through, n.view.Through(), n.group.Through(), withHostName, withVariables, program, n.Flags, c.Service.Args)
}

// variable turns a flag such as --split-wait=1m into RINGLIMIT_SPLIT_WAIT=1m.
func variable(flag string) string {
	name, value, ok := strings.Cut(strings.TrimLeft(flag, "-"), "=")
	if !ok {
		value = "true"
	}
	return "RINGLIMIT_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_")) + "=" + value
}

// memberID returns the name by which the other nodes know this node.
func (n *Node) memberID() string {
	if n.cluster.Service != nil {
		return n.Name + "-" + GossipPort // the default of the setting name
	}
	return n.Name
}
