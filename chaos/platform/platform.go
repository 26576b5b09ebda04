// Package platform is a part of the test harness that imitates a container platform such as Kubernetes or ECS. It
// scales and replaces the pods of one service, and lists them in DNS. Each pod is a node of a cluster, with a new
// host name and a new IP address.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package platform

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/netns"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// A pod has its network and its sidecar for this long before its program starts, and after its program has exited.
const (
	setupTime    = 3 * time.Second
	teardownTime = time.Second
)

// A Platform runs pods. Only Addresses may be called concurrently with the other methods.
type Platform struct {
	scenario.Platform
	Cluster *cluster.Cluster
	Net     *netns.Net
	Rand    *rand.Rand // chooses the names of pods, and which pods stop

	mu   sync.Mutex // guards the slice pods and the pods' states against Addresses
	pods []*pod
}

type pod struct {
	*cluster.Node
	network *netns.Pod
	state   state
}

type state int

const (
	running  state = iota
	stopping       // the pod is deleted, but still has its network
	removed
	vanished // the pod is gone, but the platform does not know it
)

// Addresses returns the addresses that the service's DNS name has now.
func (p *Platform) Addresses() (addresses []netip.Addr) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, pod := range p.pods {
		if pod.state.listed(p.OnlyReady, pod.Ready()) {
			addresses = append(addresses, pod.Address())
		}
	}
	return addresses
}

func (s state) listed(onlyReady, ready bool) bool {
	switch s {
	case running:
		return ready || !onlyReady
	case stopping:
		return !onlyReady
	}
	return s == vanished
}

// Close stops the sidecars. The pods' programs end with the cluster.
func (p *Platform) Close() {
	for _, pod := range p.pods {
		pod.network.Close()
	}
}

func (p *Platform) setState(pod *pod, s state) {
	p.mu.Lock()
	defer p.mu.Unlock()
	pod.state = s
}

// create makes pods, and does not start their programs.
func (p *Platform) create(count int, v cluster.Variant) (pods []*pod, err error) {
	for range count {
		v.HostName = fmt.Sprintf("app-%04x-%d", p.Rand.IntN(1<<16), len(p.pods))
		node, err := p.Cluster.Add(v)
		if err != nil {
			return nil, err
		}
		network, err := p.Net.Pod(node.Number, p.Sidecars)
		if err != nil {
			return nil, err
		}
		created := &pod{Node: node, network: network}
		pods = append(pods, created)
		p.mu.Lock()
		p.pods = append(p.pods, created)
		p.mu.Unlock()
	}
	return pods, nil
}

// start starts new pods at once, and waits until they are ready.
func (p *Platform) start(ctx context.Context, count int) error {
	pods, err := p.create(count, cluster.Variant{})
	if err != nil {
		return err
	}
	if err := timing.Sleep(ctx, setupTime); err != nil {
		return err
	}
	if err := p.Cluster.Start(0, nodes(pods)...); err != nil {
		return err
	}
	return p.Cluster.AwaitReady(ctx, nodes(pods)...)
}

// stop sends SIGTERM to the pods at once, and waits until they are removed.
func (p *Platform) stop(ctx context.Context, pods []*pod) error {
	errs := each.AtOnce(pods, func(pod *pod) error { return p.stopOne(ctx, pod) })
	return errors.Join(errs...)
}

func (p *Platform) stopOne(ctx context.Context, pod *pod) error {
	p.setState(pod, stopping)
	if !pod.Down() {
		if err := pod.Terminate(); err != nil {
			return err
		}
	}
	if err := launch.Await(ctx, pod.exited); err != nil {
		return err
	}
	if err := timing.Sleep(ctx, teardownTime); err != nil {
		return err
	}
	p.setState(pod, removed)
	pod.network.Close()
	return pod.network.Unplug()
}

func (p *pod) exited(context.Context) error {
	if !p.Down() {
		return fmt.Errorf("%s has not exited; see %s", p.Name, p.Log())
	}
	return nil
}

func nodes(pods []*pod) []*cluster.Node {
	return each.Map(pods, func(p *pod) *cluster.Node { return p.Node })
}
