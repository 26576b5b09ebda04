// Package play is a part of the test harness that carries out a scenario: it starts the cluster and the load, does
// to the nodes what the steps say, and has the judge look at the history.
//
// This package is part of the test harness: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package play

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cgroup"
	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/holder"
	"github.com/ringlimit/ringlimit/chaos/judge"
	"github.com/ringlimit/ringlimit/chaos/keyspace"
	"github.com/ringlimit/ringlimit/chaos/load"
	"github.com/ringlimit/ringlimit/chaos/mounts"
	"github.com/ringlimit/ringlimit/chaos/names"
	"github.com/ringlimit/ringlimit/chaos/netns"
	"github.com/ringlimit/ringlimit/chaos/platform"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/chaos/serverless"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// Options are what the caller decides.
type Options struct {
	Binary   string            // the program under test
	Builds   map[string]string // other programs, by the fault that a join names, the revision of a scenario, or scenario.ServiceBuild
	Dir      string            // for logs; exists and is empty
	Seed     uint64
	Nodes    int           // 0: as the scenario says
	Duration time.Duration // how long its repetitions go on; 0: as often as it says
	Progress func(Progress)

	Flags     []string // flags of every node, which override those of the scenario
	Stalls    Stalls   // random stalls of the nodes during the steps
	BusyLoops int      // how many processes compete with the nodes for CPU time during the steps
}

// Outcome is what became of a run.
type Outcome struct {
	Lines   []judge.Line
	Stuck   string // a step that did not come to its end in time: a broken promise too
	Took    time.Duration
	History *history.History
}

// Held says whether everything was as promised.
func (o *Outcome) Held() bool { return o.Stuck == "" && !judge.Broken(o.Lines) && !o.Inconclusive() }

// Inconclusive reports whether no promise was broken, but the machine kept one from being judged.
func (o *Outcome) Inconclusive() bool { return o.Stuck == "" && judge.Inconclusive(o.Lines) }

// stuck is a step that the cluster did not let come to its end.
type stuck struct{ error }

func (s stuck) Unwrap() error { return s.error }

// stage is a run under way.
type stage struct {
	*scenario.Scenario
	Options
	cluster  *cluster.Cluster
	keys     *keyspace.Space
	history  *history.History
	clients  *load.Clients
	log      *os.File // of the clients
	load     *load.Generator
	links    *netns.Net         // nil: the nodes are on loopback, where nothing can be cut
	names    *names.Server      // nil: the nodes are told addresses
	platform *platform.Platform // nil: the nodes are servers
	files    map[string]string  // further rule files, by name
	rand     *rand.Rand
	programs programs

	fleet atomic.Pointer[serverless.Fleet] // if not nil, the instances that get all checks

	regions regions
	demand  atomic.Pointer[scenario.Load] // the latest step of its kind
	only    atomic.Pointer[cluster.Node]  // if not nil, the node that gets all checks

	evidence judge.Case           // the steps add what they measure
	noted    map[uint32]time.Time // see scenario.NoteResets

	meter meter
}

// Unable says that err is why this machine cannot carry out a scenario.
func Unable(err error) bool {
	return errors.Is(err, holder.ErrUnable) || errors.Is(err, cgroup.ErrUnable) || errors.Is(err, names.ErrUnable)
}

// Play runs a scenario. Whatever happens, no process is left when it returns.
// An error means that it could not be carried out; ctx ends it early.
func Play(ctx context.Context, s *scenario.Scenario, opts Options) (_ *Outcome, err error) {
	st, err := newStage(s, opts)
	if err != nil {
		return nil, err
	}
	if st.platform != nil {
		defer st.platform.Close() // after the nodes, which would log the end of their sidecars
	}
	defer func() { err = errors.Join(err, st.cluster.Close(), st.log.Close()) }() // also when a step panics
	defer func() { st.regions.links.Close() }()                                   // they are made with the nodes
	began := time.Now()
	err = st.perform(ctx)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	o := &Outcome{History: st.history}
	if failed, ok := errors.AsType[stuck](err); ok {
		o.Stuck, err = failed.Error(), nil
	}
	if err != nil {
		return nil, err
	}
	o.Took = time.Since(began)
	c := &st.evidence
	c.Homeless, c.Withheld, c.Stalled = st.clients.Homeless(), st.load.Withheld(), st.load.Stalled()
	c.Regions = st.regionsOfNodes()
	o.Lines = judge.Judge(c)
	return o, nil
}

func newStage(s *scenario.Scenario, opts Options) (*stage, error) {
	opts.Nodes = cmp.Or(opts.Nodes, s.Nodes)
	if opts.Nodes < s.Needs {
		return nil, fmt.Errorf("%s needs at least %d nodes, not %d", s.Name, s.Needs, opts.Nodes)
	}
	st := &stage{
		Scenario: s,
		Options:  opts,
		keys:     keyspace.New(s.Counts),
		history:  history.New(),
		rand:     rand.New(rand.NewPCG(opts.Seed, 2)),
		meter:    meter{total: scenario.Count(s.Steps), text: booting},
	}
	st.evidence = judge.Case{Keys: st.keys, History: st.history, Bounds: s.Bounds}
	var err error
	if st.log, err = os.Create(filepath.Join(opts.Dir, "clients.log")); err != nil {
		return nil, err
	}
	if err := st.build(); err != nil {
		return nil, errors.Join(err, st.log.Close())
	}
	st.clients = load.New(&load.Clients{
		Keys: st.keys, History: st.history, Endpoints: st.endpoints, Patience: s.Client.Patience, Secret: s.Secret,
		Shortest: s.Holds.Shortest, Longest: s.Holds.Longest, Programs: st.programs.list,
		Log:    slog.New(slog.NewTextHandler(st.log, nil)),
		InTurn: len(s.Regions) > 0, Audited: s.Audits,
	}, opts.Seed)
	st.load = load.NewGenerator(st.clients, s.Client.Hot)
	return st, nil
}

// build makes the cluster's network, and the cluster without a node.
func (st *stage) build() error {
	group := &launch.Group{}
	cgroups, err := st.cgroups()
	if err != nil {
		return err
	}
	net, err := st.network(group)
	views := mounts.Config{Disk: st.Disk}
	if err == nil && st.Join == scenario.ByName {
		st.names, views.Resolver, err = st.nameServer(net)
	}
	if err == nil && st.Platform != nil {
		views.Resolver, err = st.newPlatform(st.links)
	}
	if err == nil {
		st.cluster, err = cluster.New(cluster.Config{
			Binary: st.Binary, Dir: st.Dir, Network: net, Flags: slices.Concat(st.Serve, st.Flags), Files: st.Files, Cgroups: cgroups, Group: group, History: st.history,
			Data: st.Data, Mounts: views, Static: st.Join == scenario.ByAddresses, Names: st.names, Zones: st.Zones, Service: st.service(),
		}, st.rules(nil))
	}
	if err == nil {
		err = st.writeRules()
	}
	if err != nil {
		group.Kill()
		err = errors.Join(err, cgroups.Close(), st.names.Close())
		if net != nil {
			err = errors.Join(err, net.Close())
		}
	}
	return err
}

// cgroups limits the nodes' memory or CPU time. It is nil if the scenario limits neither.
func (st *stage) cgroups() (*cgroup.Groups, error) {
	switch {
	case st.Memory > 0:
		return cgroup.NewMemory(st.Memory)
	case st.Throttles:
		return cgroup.NewCPU()
	}
	return nil, nil
}

func (st *stage) network(group *launch.Group) (cluster.Network, error) {
	if st.Net == scenario.Loopback {
		return cluster.NewLoopback()
	}
	n, err := netns.New(group, st.Dir, st.Net, st.Seed)
	if err != nil {
		return nil, err // not n: a nil *Net in an interface is not nil
	}
	st.links = n
	return n, nil
}

// perform runs the load beside the steps and waits for both.
func (st *stage) perform(ctx context.Context) error {
	defer st.programs.close()
	var beside sync.WaitGroup
	defer beside.Wait()
	running, stop := context.WithCancel(ctx)
	defer stop()
	beside.Go(func() { st.load.Run(running, ctx) })
	beside.Go(func() { st.report(running) })
	beside.Go(func() { st.cluster.Watch(running) })
	if err := st.boot(ctx); err != nil {
		return refusal(err)
	}
	if err := st.startInstances(ctx); err != nil {
		return err
	}
	if err := st.startBusyLoops(); err != nil {
		return err
	}
	stalled := make(chan error, 1)
	beside.Go(func() { stalled <- st.stallNodes(running) })
	err := st.steps(ctx, st.Steps)
	if err == nil && st.Bounds.KeepsUsage {
		err = st.readFinalUsage(ctx)
	}
	stop()
	return errors.Join(err, <-stalled)
}

// badInput is the program's exit code when it cannot do what it was told.
const badInput = 2

// refusal is err, or why a node did not want to run at all: a flag that it does
// not know, an address in use. That is the scenario's fault or the machine's.
func refusal(err error) error {
	if e, ok := errors.AsType[*cluster.Ended](err); ok && e.Code == badInput {
		return e
	}
	return err
}

// bootTime is how long the first nodes may take to find each other.
const bootTime = 30 * time.Second

// boot brings up the first nodes.
func (st *stage) boot(ctx context.Context) error {
	if len(st.Regions) > 0 {
		return st.bootRegions(ctx)
	}
	if st.platform != nil {
		return st.bootPlatform(ctx)
	}
	var nodes []*cluster.Node
	for range st.Options.Nodes {
		n, err := st.cluster.Add(cluster.Variant{Binary: st.Builds[st.From], Env: st.environment()})
		if err != nil {
			return err
		}
		nodes = append(nodes, n)
	}
	switch st.Scenario.Start {
	case scenario.BySteps:
		return nil
	case scenario.OneByOne:
		if err := st.bring(ctx, nodes[:1]...); err != nil {
			return err
		}
		nodes = nodes[1:]
	}
	if err := st.bring(ctx, nodes...); err != nil {
		return err
	}
	return st.settle(ctx, bootTime)
}

// bring starts nodes at once and waits until they are ready.
func (st *stage) bring(ctx context.Context, nodes ...*cluster.Node) error {
	if err := st.cluster.Start(0, nodes...); err != nil {
		return err
	}
	return within(ctx, bootTime, func(ctx context.Context) error { return st.cluster.AwaitReady(ctx, nodes...) })
}

// within gives f so long; a failure for want of time is the cluster's.
func within(ctx context.Context, d time.Duration, f func(context.Context) error) error {
	short, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	err := f(short)
	if err != nil && ctx.Err() == nil && !Unable(err) {
		return stuck{fmt.Errorf("not within %v: %w", d, err)}
	}
	return err
}

func (st *stage) settle(ctx context.Context, d time.Duration) error {
	return within(ctx, d, func(ctx context.Context) error { return launch.Await(ctx, st.cluster.Settled) })
}
