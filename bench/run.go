package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/bench/rival"
)

// bench is one run.
type bench struct {
	plan     plan
	programs programs
	machine  report.Machine // as it was before the run
	versions map[string]string
	progress io.Writer
	results  *report.Results
	workers  map[string]*workerProcess
}

// run does the whole plan.
func (b *bench) run(ctx context.Context) error {
	b.results, b.workers = report.NewResults(b.plan.Rounds), map[string]*workerProcess{}
	for _, phase := range b.plan.phases() {
		if err := b.runPhase(ctx, phase); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) runPhase(ctx context.Context, phase plan) error {
	defer b.stopAll()
	if err := b.startAll(ctx, phase.Entries); err != nil {
		return err
	}
	steps := slices.DeleteFunc(phase.steps(), func(s step) bool { return b.workers[s.entry.Name] == nil })
	began := time.Now()
	for i, s := range steps {
		if err := ctx.Err(); err != nil {
			return err
		}
		b.say("[%d/%d, %s left] round %d, %v: %s", i+1, len(steps), left(began, i, len(steps)), s.round+1, s.cell, b.step(ctx, s))
	}
	return nil
}

func (b *bench) say(format string, args ...any) { fmt.Fprintf(b.progress, format+"\n", args...) }

// left is how long the rest will take, if it goes on like that.
func left(began time.Time, done, all int) time.Duration {
	if done == 0 {
		return 0
	}
	return (time.Since(began) / time.Duration(done) * time.Duration(all-done)).Round(time.Second)
}

func (b *bench) startAll(ctx context.Context, entries []rival.Entry) error {
	for _, e := range entries {
		b.say("starting %s", e.Name)
		w, err := startWorker(ctx, e, b.programs)
		switch absent, ok := errors.AsType[*absentError](err); {
		case ctx.Err() != nil:
			return ctx.Err()
		case ok:
			b.results.Absent(e.Name, absent.Error())
			b.say("%s cannot be had: %v", e.Name, err)
		case err != nil:
			return err
		default:
			b.workers[e.Name] = w
		}
	}
	return nil
}

func (b *bench) stopAll() {
	for name, w := range b.workers {
		w.stop()
		delete(b.workers, name)
	}
}

// step puts one piece of load on, and says how it went.
func (b *bench) step(ctx context.Context, s step) string {
	at := report.Place{Rival: s.entry.Name, Cell: s.cell}
	if why, failed := b.results.Failed(at); failed {
		return s.entry.Name + " failed before: " + why
	}
	o := task{Cell: s.cell, Slice: b.plan.Slice}
	a, err := b.workers[s.entry.Name].do(ctx, o, o.Slice)
	if err != nil {
		b.results.Fail(at, err.Error())
		return s.entry.Name + " failed: " + err.Error()
	}
	b.results.Add(s.round, at, a.Sample)
	return fmt.Sprintf("%s %.0f checks/s, p50 %s", s.entry.Name, report.Rate(a.Sample), report.Duration(a.Sample.P50))
}

// find looks for the programs, and builds ringlimit unless it is given.
func find(ctx context.Context, dir, ringlimit string) (programs, error) {
	p := programs{dir: dir, ringlimit: ringlimit}
	for _, name := range []string{"redis-server", "/usr/bin/redis-server"} {
		if path, err := exec.LookPath(name); err == nil {
			p.redis = path
			break
		}
	}
	if p.ringlimit != "" {
		path, err := filepath.Abs(p.ringlimit)
		p.ringlimit = path
		return p, err
	}
	var err error
	p.ringlimit, err = testbed.BuildRinglimit(ctx, dir)
	return p, err
}

// tell prints the tables.
func (b *bench) tell(w io.Writer) error {
	fmt.Fprintf(w, "%s\n%s\n\n", b.machine, listed(b.versions))
	if err := b.results.Cells(w, b.plan.allCells(), groups(b.plan.Entries)); err != nil {
		return err
	}
	for _, e := range b.plan.Entries {
		if why, ok := b.results.WhyAbsent(e.Name); ok {
			fmt.Fprintf(w, "%s cannot be had: %s\n\n", e.Name, why)
		}
	}
	return b.results.Compare(w, report.Comparisons(), b.plan.Callers)
}

// groups are the entries by their kind, in their order.
func groups(entries []rival.Entry) (all []report.Group) {
	for _, e := range entries {
		i := slices.IndexFunc(all, func(g report.Group) bool { return g.Name == string(e.Kind) })
		if i < 0 {
			i, all = len(all), append(all, report.Group{Name: string(e.Kind)})
		}
		all[i].Rivals = append(all[i].Rivals, e.Name)
	}
	return all
}
