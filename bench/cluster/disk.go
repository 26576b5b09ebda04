package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// Disk is what it costs a node to keep its counters in a data directory, and how long it
// takes to come back with them. All nodes are in this process, and own what they are asked for.
type Disk struct {
	Counters      int           // that a node has for all but Checks
	Checks        report.Figure // a second, with a data directory over those without
	Without, With Waits         // of checks while the node has much to write
	Stop, Start   time.Duration // with all counters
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
const checked = "uniform-1M"

// MeasureDisk does all of it, one after the other; say tells what is being done.
func MeasureDisk(ctx context.Context, p DiskPlan, say func(string)) (d Disk, err error) {
	d.Counters = p.Counters
	say("checks with and without a data directory")
	if d.Checks, err = compare(ctx, p); err != nil {
		return d, err
	}
	say("waits without one")
	if d.Without, _, err = p.fill(ctx, ""); err != nil {
		return d, err
	}
	say("waits with one")
	dir, err := os.MkdirTemp(p.Dir, "full-")
	if err != nil {
		return d, err
	}
	if d.With, d.Stop, err = p.fill(ctx, dir); err != nil {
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
		if err := sleep(ctx, time.Millisecond); err != nil {
			return d, err
		}
	}
	d.Start = time.Since(began)
	for i := 0; i < p.Counters; i += 7919 {
		v, err := n.Check(ctx, limit.Request{Key: load.Name(i)})
		if err != nil || v.Remaining > v.Limit-2 {
			return d, errors.Join(err, fmt.Errorf("a counter has forgotten that it was used before: %+v", v))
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
func leave(n *node.Node) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	began := time.Now()
	err := n.Leave(ctx)
	return time.Since(began), err
}

func ask(n *node.Node) load.Ask {
	return func(ctx context.Context, keys []string) (admitted int, err error) {
		for _, key := range keys {
			v, err := n.Check(ctx, limit.Request{Key: key})
			if err != nil {
				return admitted, err
			}
			if v.Allowed {
				admitted++
			}
		}
		return admitted, nil
	}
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

	spread, err := load.ParseSpread(checked)
	if err != nil {
		return report.Figure{}, err
	}
	keys := load.NewKeys(spread)
	rate := func(n *node.Node) (float64, error) {
		if err := sleep(ctx, p.Pause); err != nil {
			return 0, err
		}
		got, err := load.Run(ctx, load.Spec{Callers: 64, Batch: 1, Keys: keys, Warm: p.Slice / 4, Slice: p.Slice, Timed: 64},
			func(int) load.Ask { return ask(n) }, func() {})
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

// fill makes a node with all counters, watches checks while it writes them, and ends it.
func (p *DiskPlan) fill(ctx context.Context, dataDir string) (w Waits, stop time.Duration, err error) {
	n, err := hourly(ctx, dataDir)
	if err != nil {
		return w, 0, err
	}
	if err = load.Fill(ctx, 64, 1000, p.Counters, func(int) load.Ask { return ask(n) }); err == nil {
		w, err = steadily(ctx, n, p.Counters, 3*p.Slice)
	}
	stop, left := leave(n)
	return w, stop, errors.Join(err, left)
}

// steadily checks about 30,000 times a second, by callers so many that a stall meets some.
func steadily(ctx context.Context, n *node.Node, counters int, lasts time.Duration) (Waits, error) {
	const callers, pause = 32, time.Millisecond
	over, end := context.WithTimeout(ctx, lasts)
	defer end()
	waits := make([]*hdrhistogram.Histogram, callers)
	errs := make([]error, callers)
	var running sync.WaitGroup
	for i := range waits {
		waits[i] = hdrhistogram.New(1, int64(time.Minute), 3)
		running.Go(func() {
			tick := time.NewTicker(pause)
			defer tick.Stop()
			for at := i; errs[i] == nil; at += 7919 {
				select {
				case <-over.Done():
					return
				case <-tick.C:
				}
				key := load.Name(at % counters)
				began := time.Now()
				_, errs[i] = n.Check(ctx, limit.Request{Key: key})
				_ = waits[i].RecordValue(int64(time.Since(began)))
			}
		})
	}
	running.Wait()
	for _, w := range waits[1:] {
		waits[0].Merge(w)
	}
	return waitsOf(waits[0]), errors.Join(errs...)
}
