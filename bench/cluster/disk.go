package cluster

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// Disk is what it costs a node to keep its counters in a data directory, and how long it
// takes to come back with them. All nodes are in this process, and own what they are asked for.
type Disk struct {
	Counters      int           // that a node has for all but Checks
	Checks        report.Figure // a second, with a data directory over those without
	Without, With time.Duration // the slowest check while the node has much to write
	Start         time.Duration // with all counters
}

// DiskPlan says how thoroughly.
type DiskPlan struct {
	Dir      string // for data directories
	Counters int
	Rounds   int           // of comparing checks
	Slice    time.Duration // of each
	Pause    time.Duration // between them, in which nodes write what has changed
}

// checked is how many counters checks are compared with.
const checked = 1_000_000

// MeasureDisk does all of it, one after the other; say tells what is being done.
func MeasureDisk(ctx context.Context, p DiskPlan, say func(string)) (d Disk, err error) {
	d.Counters = p.Counters
	say("checks with and without a data directory")
	if d.Checks, err = compare(ctx, p); err != nil {
		return d, err
	}
	say("waits without one")
	if d.Without, err = p.watch(ctx, ""); err != nil {
		return d, err
	}
	say("waits with one")
	dir, err := os.MkdirTemp(p.Dir, "full-")
	if err != nil {
		return d, err
	}
	if d.With, err = p.watch(ctx, dir); err != nil {
		return d, err
	}
	say("a start with all counters")
	began := time.Now()
	n, err := hourly(ctx, dir)
	if err != nil {
		return d, err
	}
	defer leave(n)
	for n.Ready() != nil { // Start does not wait for ever
		_ = wait.Sleep(ctx, time.Millisecond)
		if err := ctx.Err(); err != nil {
			return d, err
		}
	}
	d.Start = time.Since(began)
	for i := 0; i < p.Counters; i += 7919 {
		if err := remembers(n.Check(ctx, limit.Request{Key: load.Name(i)})); err != nil {
			return d, err
		}
	}
	return d, nil
}

// hourly is a node with counters of an hour that refuse nobody.
func hourly(ctx context.Context, dataDir string) (*node.Node, error) {
	set, err := rules.Parse("rules.yaml", []byte("tiers: {default: [{name: all, algorithm: fixed_window, limit: 1000000000, window: 1h}]}"))
	if err != nil {
		return nil, err
	}
	return node.Start(ctx, node.Config{
		Name: "alone", Rules: set, Peer: "127.0.0.1:0", Gossip: "127.0.0.1:0", Memory: 8 << 30, DataDir: dataDir,
	})
}

// leave ends a node, which writes all its counters.
func leave(n *node.Node) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return n.Leave(ctx)
}

// compare asks a node with a data directory and one without in turns.
func compare(ctx context.Context, p DiskPlan) (report.Figure, error) {
	dir, err := os.MkdirTemp(p.Dir, "checks-")
	if err != nil {
		return report.Figure{}, err
	}
	with, err := hourly(ctx, dir)
	if err != nil {
		return report.Figure{}, err
	}
	defer leave(with)
	without, err := hourly(ctx, "")
	if err != nil {
		return report.Figure{}, err
	}
	defer leave(without)

	keys := load.NewKeys(checked)
	rate := func(n *node.Node) (float64, error) {
		_ = wait.Sleep(ctx, p.Pause)
		check := func(key string) (traffic.Outcome, error) {
			v, err := n.Check(ctx, limit.Request{Key: key})
			return traffic.OutcomeOf(v.Allowed, err)
		}
		turn := traffic.Turn{Names: keys, Slice: p.Slice, TimeEvery: 64}
		noUsage := func() (traffic.Usage, error) { return traffic.Usage{}, nil }
		got, tally, err := turn.Run(ctx, slices.Repeat([]traffic.Checker{check}, 64), noUsage)
		if err == nil && tally.Missed() > 0 {
			err = errors.New(tally.String())
		}
		return float64(got.Checks) / got.Took.Seconds(), err
	}
	var ratios []float64
	for round := range p.Rounds + 1 {
		first, second := with, without
		if round%2 == 1 {
			first, second = second, first
		}
		a, err := rate(first)
		if err != nil {
			return report.Figure{}, err
		}
		b, err := rate(second)
		if err != nil {
			return report.Figure{}, err
		}
		if round%2 == 1 {
			a, b = b, a
		}
		if round > 0 { // in the first one the counters are made
			ratios = append(ratios, a/b)
		}
	}
	return report.FigureOf(ratios), nil
}

// watch makes a node with all counters, watches checks while it writes them, and ends it.
func (p *DiskPlan) watch(ctx context.Context, dataDir string) (slowest time.Duration, err error) {
	n, err := hourly(ctx, dataDir)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, leave(n)) }()
	check := func(key string) (limit.Verdict, error) { return n.Check(ctx, limit.Request{Key: key}) }
	if err := fill(ctx, p.Counters, check); err != nil {
		return 0, err
	}
	watching, stop := context.WithTimeout(ctx, 3*p.Slice)
	defer stop()
	const callers = 32 // so many that a stall meets some
	return steadily(watching, callers, p.Counters, func(key string) error {
		_, err := check(key)
		return err
	})
}
