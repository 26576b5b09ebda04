package node

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership/gossip"
)

// lastFreePort counts the ports that startProcess has given out, because the memory network has no port 0.
var lastFreePort atomic.Int32

// startProcess starts the node of a service's process, whose ports may be taken.
func (m *memory) startProcess(ctx context.Context, cfg Config) (*Node, *Instance, error) {
	freePort := func() string { return fmt.Sprint(":", 10_000+lastFreePort.Add(1)%50_000) }
	tune, defaultPeer, defaultGossip := cfg.TuneGossip, cfg.Peer, cfg.Gossip
	cfg.Listen = func(network, address string) (net.Listener, error) {
		if address == defaultPeer { // TuneGossip cannot return an error
			probe, err := m.gossip.Listen(defaultGossip)
			if err != nil {
				return nil, err
			}
			_ = probe.Shutdown()
		}
		return m.listen(network, strings.Replace(address, ":0", freePort(), 1))
	}
	cfg.TuneGossip = func(g *gossip.Config) {
		g.Bind = strings.Replace(g.Bind, ":0", freePort(), 1)
		g.ListenAtHome = func(address string) (memberlist.Transport, error) { return m.gossip.Listen(address) }
		tune(g)
	}
	instance := &Instance{MayUseFreePorts: true}
	cfg.Instance = instance
	n, err := launch(ctx, cfg)
	return n, instance, err
}

func TestASecondProcessForwards(t *testing.T) {
	t.Parallel()
	for name, listed := range map[string][]int{"listed": {0, 1}, "DNS does not list its pod yet": {0}} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				p := newPlatform()
				p.list("peers", listed)
				var log logged
				cfg := p.pod(t, 1, "peers")
				cfg.Name, cfg.Logger = strings.Repeat("n", longestName), log.logger()
				pods := []*Node{start(t, p.pod(t, 0, "peers")), start(t, cfg)}
				defer stop(t, pods...)
				wantDaily(t, pods[0], true)

				second, _, err := p.startProcess(t.Context(), cfg)
				if err != nil {
					t.Fatal(err)
				}
				if name := second.Name(); !second.joiner.IsSpare() || name == cfg.Name || len(name) > longestName {
					t.Errorf("the second process is %+v", second.me())
				}
				wantDaily(t, second, false)
				time.Sleep(3 * time.Minute)
				wantServingWell(t, pods[0], pods[1], second)
				began := time.Now()
				err = second.Leave(t.Context())
				if took := time.Since(began); err != nil || took > 2*time.Second || log.count("WARN") > 0 {
					t.Errorf("it has left after %v with %v, and the pod has logged:\n%s", took, err, &log.text)
				}
			})
		})
	}
}

func TestASecondProcessThatFindsNoClusterFails(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("peers", []int{0})
		cfg := p.pod(t, 0, "peers")
		defer stop(t, start(t, cfg))
		cfg.Secrets = [][]byte{[]byte("the secret of another service")}
		_, _, err := p.startProcess(t.Context(), cfg)
		if !isErrorOf(err, "peer", "gossip") || !strings.Contains(err.Error(), "secret") || !strings.HasSuffix(err.Error(), "address already in use") {
			t.Errorf("the error is %v", err)
		}
	})
}

func TestASecondProcessTakesPortsThatBecomeFreeWhileItStarts(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("peers", []int{0})
		cfg := p.pod(t, 0, "peers")
		taken, _ := p.listen("tcp", cfg.Peer)
		time.AfterFunc(time.Second, func() { taken.Close() })
		n, _, err := p.startProcess(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer stop(t, n)
		awaitServing(t, n, 5*time.Second)
		if n.PeerAddr() != cfg.Peer || !n.me().Owner {
			t.Errorf("the node is %+v", n.me())
		}
	})
}

func TestASecondProcessHidesNoDiscoveryProblem(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		cfg := p.pod(t, 0, "misspelled")
		first := start(t, cfg)
		second, _, err := p.startProcess(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer stop(t, first, second)
		time.Sleep(65 * time.Second)
		if first.roster.Discovery().Problem().Text == "" || second.roster.Discovery().Problem().Text != "" {
			t.Errorf("the service reports %+v, and the second process %+v", first.roster.Discovery().Problem(), second.roster.Discovery().Problem())
		}
	})
}

func TestAnUnlistedForwarderReportsNoDiscoveryProblem(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p := newPlatform()
		p.list("peers", []int{0})
		service := start(t, p.pod(t, 0, "peers"))
		cfg := p.pod(t, 1, "peers")
		cfg.Forwarder = true
		job := start(t, cfg)
		defer stop(t, job)
		time.Sleep(3 * time.Minute)
		wantServingWell(t, service, job)
		stop(t, service)
		p.list("peers", nil)
		time.Sleep(3 * time.Minute)
		if problem := discoveryProblem(t, job); problem != "" {
			t.Errorf("without the service: %s", problem)
		}
	})
}
