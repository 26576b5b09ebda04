package limiter

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/testkit/longtest"
	"github.com/ringlimit/ringlimit/limit"
)

// patientDeadline keeps on_failure from deciding on a busy machine.
const patientDeadline = "RINGLIMIT_DEADLINE=10s"

// realServers are three processes of "ringlimit serve", which keep their ports through a restart.
type realServers struct {
	t            *testing.T
	program      string
	group        launch.Group
	grpc, gossip []string
	nodes        [3]launch.Node
}

func startRealServers(t *testing.T) *realServers {
	program, err := launch.Build(t.Context(), ".", filepath.Join(t.TempDir(), "ringlimit"))
	if err != nil {
		t.Fatal(err)
	}
	addresses, err := launch.FreeAddresses(6)
	if err != nil {
		t.Fatal(err)
	}
	s := &realServers{t: t, program: program, grpc: addresses[:3], gossip: addresses[3:]}
	t.Cleanup(s.group.Kill)
	for i := range s.nodes {
		s.start(i)
	}
	s.settle()
	return s
}

func (s *realServers) variables() []string {
	return []string{"RINGLIMIT_SERVERS=" + strings.Join(s.grpc, ","), "RINGLIMIT_NAMESPACE=workers", patientDeadline}
}

func (s *realServers) start(i int) {
	command := launch.Serve(s.program).With(fmt.Sprint("RINGLIMIT_NAME=server-", i), "RINGLIMIT_SECRET="+secret, patientDeadline,
		"RINGLIMIT_GRPC="+s.grpc[i], "RINGLIMIT_GOSSIP="+s.gossip[i], "RINGLIMIT_JOIN="+strings.Join(s.gossip, ","),
		"RINGLIMIT_EXPECT=2") // the servers start in turn, and the second must not wait for the third
	node, err := s.group.StartNode(s.t.Context(), command)
	if err != nil {
		s.t.Fatal(err)
	}
	s.nodes[i] = node
}

func (s *realServers) settle() {
	for _, n := range s.nodes {
		if err := n.AwaitStatus(s.t.Context(), "http://"+n.HTTP+"/readyz", http.StatusOK); err != nil {
			s.t.Fatal(err)
		}
	}
	if err := launch.Settle(s.t.Context(), s.nodes[:], len(s.nodes), true); err != nil {
		s.t.Fatal(err)
	}
}

func (s *realServers) restart(i int) {
	if err := s.nodes[i].Signal(syscall.SIGTERM); err != nil {
		s.t.Fatal(err)
	}
	select {
	case <-s.nodes[i].Done():
	case <-time.After(time.Minute):
		s.t.Fatalf("server %d does not stop", i)
	}
	s.start(i)
	s.settle()
}

func TestWaitingCallersSurviveARollingRestart(t *testing.T) {
	longtest.Skip(t)
	const perSecond, slots = 100, 4
	servers := startRealServers(t)
	var workers []*Limiter
	for range 3 {
		workers = append(workers, mustOpen(t, servers.variables()...))
	}

	var callers sync.WaitGroup
	defer callers.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var isRestarted atomic.Bool
	repeat := func(call func() error) {
		callers.Go(func() {
			for !isRestarted.Load() {
				if err := call(); err != nil {
					t.Errorf("a caller is dropped: %v", err)
					return
				}
			}
		})
	}

	var calls, running atomic.Int64
	start := time.Now()
	for _, rl := range workers {
		api := rl.Policy("api", perSecond, time.Second)
		for range 100 {
			repeat(func() error {
				defer calls.Add(1)
				return api.Wait(ctx, "key")
			})
		}
		jobs := rl.Policy("jobs", slots, AtOnce)
		for range 10 {
			repeat(func() error {
				hold, err := jobs.Acquire(ctx, "key")
				if err != nil {
					return err
				}
				defer hold.Settle(limit.AsHeld)
				defer running.Add(-1)
				if n := running.Add(1); n > slots {
					t.Errorf("%d jobs run at once", n)
				}
				time.Sleep(100 * time.Millisecond)
				return nil
			})
		}
	}
	for i := range servers.nodes {
		time.Sleep(time.Second)
		servers.restart(i)
	}
	isRestarted.Store(true)
	callers.Wait() // each caller is still served
	elapsed := time.Since(start)
	if calls.Load() > perSecond*int64(elapsed/time.Second+1) {
		t.Errorf("%d calls in %v exceed the limit", calls.Load(), elapsed)
	}
	t.Log(calls.Load(), "calls in", elapsed)
}

var workerVariables = flag.String("worker-variables", "", "be the worker of TestAKilledWorkerFreesItsSlots, with these `variables`")

func TestAKilledWorkerFreesItsSlots(t *testing.T) {
	const slots = 2
	acquireAll := func(ctx context.Context, jobs *Policy) {
		for range slots {
			if _, err := jobs.Acquire(ctx, "key"); err != nil {
				t.Fatal(err)
			}
		}
	}
	if *workerVariables != "" {
		acquireAll(t.Context(), mustOpen(t, strings.Fields(*workerVariables)...).Policy("jobs", slots, AtOnce))
		fmt.Println("holding")
		time.Sleep(5 * time.Minute)
		return
	}
	longtest.Skip(t)
	servers := startRealServers(t)
	args := []string{os.Args[0], "-test.run=^" + t.Name() + "$", "-worker-variables", strings.Join(servers.variables(), " ")}
	worker, err := servers.group.Launch(launch.Command{Args: args})
	if err != nil {
		t.Fatal(err)
	}
	err = worker.Await(t.Context(), func(context.Context) error {
		if !strings.Contains(worker.Stdout.String(), "holding") {
			return errors.New("the worker holds no slots")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	jobs := mustOpen(t, servers.variables()...).Policy("jobs", slots, AtOnce)
	if verdict, err := jobs.Peek(t.Context(), "key"); err != nil || verdict.Allowed {
		t.Fatalf("while the worker runs: got %+v, %v; want no free slot", verdict, err)
	}
	if err := worker.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	killed := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	acquireAll(ctx, jobs)
	t.Log("the slots are free after", time.Since(killed))
}
