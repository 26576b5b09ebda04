package cluster

import (
	"context"
	"crypto/rand"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
)

// regionPort is where other regions reach a node.
const regionPort = "7705"

// regionFile is one of the files that the nodes of a region share, by the flag that names it.
func (c *Cluster) regionFile(region, flag string) string {
	return filepath.Join(c.Dir, region+"."+flag)
}

// AddRegion writes down a secret and a certificate for the nodes that name this region in their Variant.
// They join and see only each other.
func (c *Cluster) AddRegion(name string) error {
	ca := c.authority("of regions")
	files := map[string][]byte{"secret-file": []byte(rand.Text()), "region-ca": ca.PEM()}
	files["region-cert"], files["region-key"] = ca.Sign(name)
	for flag, data := range files {
		if err := os.WriteFile(c.regionFile(name, flag), data, 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) regionFlags() []string {
	if n.Region == "" {
		return nil
	}
	flags := []string{"--region", n.Region, "--region-listen", n.RegionAddress()}
	for _, flag := range []string{"region-ca", "region-cert", "region-key"} {
		flags = append(flags, "--"+flag, n.cluster.regionFile(n.Region, flag))
	}
	return flags
}

// RegionAddress is where the node listens for other regions.
func (n *Node) RegionAddress() string { return net.JoinHostPort(n.place.Host, regionPort) }

// SetRegions changes the list of regions of the node's cluster, at its admin port.
func (n *Node) SetRegions(ctx context.Context, list []byte) error {
	return n.ask(ctx, http.MethodPut, adminPort, "/v1/regions", list, func(*http.Response) error { return nil })
}

// Of lists those of the nodes that belong to a region.
func Of(region string, nodes []*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return n.Region != region })
}

// ByRegion sorts nodes into their clusters. Without regions there is one.
func ByRegion(nodes []*Node) map[string][]*Node {
	all := map[string][]*Node{}
	for _, n := range nodes {
		all[n.Region] = append(all[n.Region], n)
	}
	return all
}
