// Package platform imitates a container platform such as Kubernetes or ECS. It scales and replaces the pods of one
// service, and lists them in DNS. Each pod is a node of a cluster, with a new host name and a new IP address.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package platform

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/netns"
	"github.com/ringlimit/ringlimit/chaos/scenario"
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
	exited  time.Time // when a stopping pod was first seen without its program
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

func (p *Platform) inState(s state) []*pod {
	return slices.DeleteFunc(slices.Clone(p.pods), func(pod *pod) bool { return pod.state != s })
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
	if err := p.wait(ctx, setupTime); err != nil {
		return err
	}
	if err := p.Cluster.Start(0, nodes(pods)...); err != nil {
		return err
	}
	return p.Cluster.AwaitReady(ctx, nodes(pods)...)
}

// stop sends SIGTERM to the pods at once, and does not wait for them.
func (p *Platform) stop(pods []*pod) error {
	for _, pod := range pods {
		p.setState(pod, stopping)
		if pod.Down() {
			continue
		}
		if err := pod.Terminate(); err != nil {
			return err
		}
	}
	return nil
}

// wait lets time pass, and meanwhile removes pods that have stopped.
func (p *Platform) wait(ctx context.Context, d time.Duration) error {
	tick := time.NewTicker(teardownTime / 10)
	defer tick.Stop()
	for end := time.Now().Add(d); time.Now().Before(end); {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case now := <-tick.C:
			if err := p.removeExited(now); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitRemoval waits until all stopping pods are removed.
func (p *Platform) awaitRemoval(ctx context.Context) error {
	return cluster.Await(ctx, func(context.Context) error {
		if err := p.removeExited(time.Now()); err != nil {
			return err
		}
		if left := p.inState(stopping); len(left) > 0 {
			return fmt.Errorf("%s has not stopped; see %s", left[0].Name, left[0].Log())
		}
		return nil
	})
}

// removeExited removes the stopping pods whose teardown is due.
func (p *Platform) removeExited(now time.Time) error {
	for _, pod := range p.inState(stopping) {
		if pod.exited.IsZero() && pod.Down() {
			pod.exited = now
		}
		if pod.exited.IsZero() || now.Sub(pod.exited) < teardownTime {
			continue
		}
		pod.network.Close()
		if err := pod.network.Unplug(); err != nil {
			return err
		}
		p.setState(pod, removed)
	}
	return nil
}

func nodes(pods []*pod) (all []*cluster.Node) {
	for _, pod := range pods {
		all = append(all, pod.Node)
	}
	return all
}
