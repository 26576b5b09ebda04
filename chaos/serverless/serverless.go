// Package serverless is a part of the test harness that runs instances of chaos/service that use a cluster through
// RINGLIMIT_SERVERS. Like AWS Lambda, it freezes an instance whenever the instance has no request.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package serverless

import (
	"context"
	"fmt"
	"math/bits"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/load"
	"github.com/ringlimit/ringlimit/chaos/mounts"
	"github.com/ringlimit/ringlimit/chaos/names"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/collections/each"
)

// firstNumber is the number of the first instance in the history. No node has it, so a node's restart excuses no check.
const firstNumber = scenario.MaxNodes + 1

// turn is how long one instance gets all requests.
const turn = 300 * time.Millisecond

// A Fleet is the instances of a run. They end with the cluster's processes.
type Fleet struct {
	endpoints []load.Endpoint
	began     time.Time
}

// Start starts n instances that use the cluster, and freezes each as soon as it listens. If the nodes join by a name, the
// instances get that name. Otherwise they get the addresses of all nodes.
func Start(ctx context.Context, c *cluster.Cluster, service *cluster.Service, n int) (*Fleet, error) {
	f := &Fleet{}
	for i := range n {
		endpoint, err := startInstance(ctx, c, service, firstNumber+i)
		if err != nil {
			return nil, err
		}
		f.endpoints = append(f.endpoints, endpoint)
	}
	f.began = time.Now()
	return f, nil
}

func startInstance(ctx context.Context, c *cluster.Cluster, service *cluster.Service, number int) (none load.Endpoint, err error) {
	files := filepath.Join(c.Dir, fmt.Sprint("instance-", number))
	place, err := c.Network.Place(number)
	if err != nil {
		return none, err
	}
	view, err := mounts.New(mounts.Config{Resolver: c.Mounts.Resolver}, c.Group, files)
	if err != nil {
		return none, err
	}
	program := []string{"env", "RINGLIMIT_SERVERS=" + serversOf(c), "RINGLIMIT_NAMESPACE=none", service.Binary, "--host", place.API}
	command := slices.Concat(view.Through(), program, service.Args)
	p, err := c.Group.Start(files+".log", command[0], command[1:]...)
	if err != nil {
		return none, err
	}
	address := net.JoinHostPort(place.API, "7700")
	if err := p.AwaitPort(ctx, address); err != nil {
		return none, err
	}
	transport, err := freeze(p, &http.Transport{MaxIdleConnsPerHost: 256})
	return load.Endpoint{Node: number, Host: address, Client: &http.Client{Transport: transport}}, err
}

// serversOf returns the value of RINGLIMIT_SERVERS.
func serversOf(c *cluster.Cluster) string {
	if c.Names != nil {
		return names.Name
	}
	addresses := each.Map(c.Nodes(), (*cluster.Node).GRPC)
	return strings.Join(addresses, ",")
}

// Endpoints returns the instance whose turn it is.
func (f *Fleet) Endpoints() []load.Endpoint {
	return []load.Endpoint{f.endpoints[whoseTurn(time.Since(f.began), len(f.endpoints))]}
}

// whoseTurn gives every second turn to the first of n instances, every fourth to the second, and so on. One run thus has
// freezes that an instance does not notice, and freezes that outlast the restart of a server.
func whoseTurn(elapsed time.Duration, n int) int {
	return min(bits.TrailingZeros64(uint64(elapsed/turn)+1), n-1)
}
