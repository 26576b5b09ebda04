package node

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/limit"
)

// A service has one process on each of its hosts, and restarts them with an overlap.
type service struct {
	*platform
	t     *testing.T
	hosts int
	fixed bool
}

func newService(t *testing.T, hosts int, fixed bool) *service {
	s := &service{platform: newPlatform(), t: t, hosts: hosts, fixed: fixed}
	s.list("peers", []int{0, 1, 2}[:hosts])
	return s
}

func (s *service) configOf(i int) Config {
	cfg := s.pod(s.t, i, "peers")
	if s.fixed {
		cfg.Join, cfg.Expect = []string{host(0), host(1), host(2)}[:s.hosts], s.hosts
	}
	return cfg
}

// startAll starts the first processes, and uses up the daily limits.
func (s *service) startAll() []*Node {
	var configs []Config
	for i := range s.hosts {
		configs = append(configs, s.configOf(i))
	}
	nodes := startAll(s.t, configs...)
	settle(s.t, nodes...)
	wantDaily(s.t, nodes[0], true)
	return nodes
}

// startReady starts another process on a host, which must be ready at once.
func (s *service) startReady(i int) *Node {
	s.t.Helper()
	n, instance, err := s.startProcess(s.t.Context(), s.configOf(i))
	if err != nil {
		s.t.Fatal(err)
	}
	if err := instance.CanTakeOver(s.t.Context()); err != nil {
		s.t.Errorf("%s is not ready: %v", n.Name(), err)
	}
	return n
}

// replace restarts the processes on some hosts together. Meanwhile, the owners must decide every check of the new processes.
func (s *service) replace(nodes []*Node, hosts ...int) {
	var old []*Node
	var checking sync.WaitGroup
	done := make(chan struct{})
	for _, i := range hosts {
		old = append(old, nodes[i])
		n := s.startReady(i)
		nodes[i] = n
		checking.Go(func() { s.wantDeniedUntil(done, n) })
	}
	leaveAll(s.t, old...)
	time.Sleep(time.Second)
	close(done)
	checking.Wait()
}

func (s *service) wantDeniedUntil(done <-chan struct{}, n *Node) {
	for i := 0; ; i++ {
		v, err := n.Check(s.t.Context(), dailyOf(i%50))
		if err != nil || v.Allowed || v.Source == limit.SourceFallback {
			s.t.Errorf("%s answers %+v, %v", n.Name(), v, err)
			return
		}
		select {
		case <-done:
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func ownsPartitions(n *Node) bool {
	return slices.ContainsFunc(n.Partitions(), func(p PartitionInfo) bool { return p.Owner == n.id() })
}

func TestOverlappingRestartsKeepTheCounters(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		hosts int
		fixed bool
	}{
		"fixed":           {3, true},
		"elastic":         {3, false},
		"one fixed host":  {1, true},
		"one elastic pod": {1, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Test(t, func(t *testing.T) {
				s := newService(t, tt.hosts, tt.fixed)
				nodes := s.startAll()
				everyHost := []int{0, 1, 2}[:tt.hosts]
				s.replace(nodes, everyHost...)
				for _, i := range everyHost {
					s.replace(nodes, i)
				}
				s.replace(nodes, everyHost...)
				time.Sleep(150 * time.Second)
				wantServingWell(t, nodes...)

				job := s.startReady(0)
				time.Sleep(5 * time.Second)
				if ownsPartitions(job) || !ownsPartitions(nodes[0]) {
					t.Errorf("the job has taken counters from the service: %+v", job.Members())
				}
				stop(t, job)

				added := start(t, s.configOf(3)) // it knows only the default ports
				wantDaily(t, added, false)
				stopAll(t, append(nodes, added)...)
			})
		})
	}
}

func TestOnlyOneSecondProcessTakesOver(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newService(t, 1, true)
		first := s.startAll()[0]
		second := s.startReady(0)
		time.Sleep(time.Second)
		third := s.startReady(0)
		defer stop(t, third)
		stop(t, first)
		if !ownsPartitions(second) || ownsPartitions(third) {
			t.Errorf("the members are %+v", third.Members())
		}
		stop(t, second)
		wantDaily(t, third, false)
	})
}

func TestASecondProcessIsNoPartOfTheQuorum(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newService(t, 3, true)
		first := start(t, s.configOf(0))
		second := s.startReady(0)
		time.Sleep(2 * time.Minute)
		saysWhy(t, first, true, "1 of 3 are here")
		other := start(t, s.configOf(1))
		defer stop(t, first, other, second)
		awaitServing(t, second, time.Minute)
	})
}

// dialingOnlyDefaultPorts returns the configuration of a node whose connections to free ports time out.
func dialingOnlyDefaultPorts(cfg Config) Config {
	dial := cfg.Dial
	cfg.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		if !strings.HasSuffix(address, ":7702") {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return dial(ctx, address)
	}
	return cfg
}

func TestASecondProcessBehindAFirewallCannotTakeOver(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		s := newService(t, 3, true)
		nodes := startAll(t, s.configOf(0), dialingOnlyDefaultPorts(s.configOf(1)), dialingOnlyDefaultPorts(s.configOf(2)))
		defer stop(t, nodes[1:]...)
		settle(t, nodes...)
		wantDaily(t, nodes[0], true)
		second, instance, err := s.startProcess(t.Context(), s.configOf(0))
		if err != nil {
			t.Fatal(err)
		}
		defer stop(t, second)
		if err := instance.CanTakeOver(t.Context()); err == nil || !strings.Contains(err.Error(), "do not reach its free port") {
			t.Errorf("the error is %v", err)
		}

		stop(t, nodes[0]) // it was a job
		for range 10 {
			wantDaily(t, nodes[1], false)
			wantDaily(t, second, false)
			if err := instance.CanTakeOver(t.Context()); err == nil || !strings.Contains(err.Error(), "start it again") {
				t.Errorf("after the first process has ended, the error is %v", err)
			}
			time.Sleep(time.Second)
		}
	})
}
