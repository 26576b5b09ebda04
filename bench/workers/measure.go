package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

const (
	// stagger is the time between the starts of two rows. Workers mostly sleep, but starting 3,000 callers takes CPU time.
	// It is no multiple of a second, so that the rows' windows do not reopen together.
	stagger = 2170 * time.Millisecond
	// longestJobs is how long the jobs may take before the run fails.
	longestJobs = 2 * time.Minute
)

// measure runs the rows at the same time, and returns a result for each.
func (s side) measure(ctx context.Context, w *workspace, rows []row, duration time.Duration) ([]*result, error) {
	command, err := s.worker(w, ctx)
	if err != nil {
		return nil, err
	}
	command.Args = append(command.Args, s.variant)
	bed := testbed.Bed{Dir: w.dir, Group: new(launch.Group)}
	defer bed.Group.Kill()
	limits, err := s.start(ctx, w, bed, rows)
	if err != nil {
		return nil, err
	}
	teams := make([]*team, len(rows))
	for i, r := range rows {
		teams[i] = &team{row: r, store: limits}
		defer teams[i].group.Kill()
		if err := teams[i].launch(ctx, command); err != nil {
			return nil, fmt.Errorf("%s: %w", r.name, err)
		}
	}
	results := make([]*result, len(rows))
	running, ctx := errgroup.WithContext(ctx)
	for i, t := range teams {
		running.Go(func() (err error) {
			if err := wait.Sleep(ctx, time.Duration(i)*stagger); err != nil {
				return err
			}
			results[i], err = t.run(ctx, duration)
			return err
		})
	}
	return results, running.Wait()
}

// A team is the workers of one row.
type team struct {
	row     row
	store   store
	group   launch.Group
	workers []*launch.Process
}

// launch starts the workers, and waits until they are ready.
func (t *team) launch(ctx context.Context, command launch.Command) error {
	p := t.row.plan
	p.Name = t.row.name
	p.Servers = t.store.addresses(t.row.name)
	common := command.Args
	for range t.row.processes {
		planJSON, err := json.Marshal(p)
		if err != nil {
			return err
		}
		command.Args = slices.Concat(common, []string{string(planJSON)})
		worker, err := t.group.Launch(command)
		if err != nil {
			return err
		}
		t.workers = append(t.workers, worker)
		p.LargeCost = 0
	}
	for _, worker := range t.workers {
		err := worker.Await(ctx, func(context.Context) error {
			if !strings.HasPrefix(worker.Stdout.String(), "ready\n") {
				return errors.New("the worker is not ready")
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// run starts the callers, and kills the workers at the row's end.
func (t *team) run(ctx context.Context, duration time.Duration) (*result, error) {
	defer t.group.Kill()
	checksBefore, err := t.store.checks(ctx, t.row.name)
	if err != nil {
		return nil, err
	}
	start := time.Now()
	for _, worker := range t.workers {
		if err := worker.Signal(syscall.SIGHUP); err != nil {
			return nil, err
		}
	}
	if t.row.jobs() > 0 {
		err = t.awaitJobs(ctx)
		duration = time.Since(start)
	} else {
		err = wait.Sleep(ctx, time.Until(start.Add(duration)))
	}
	if err := errors.Join(err, t.failure()); err != nil {
		return nil, err
	}
	checks, err := t.store.checks(ctx, t.row.name)
	if err != nil {
		return nil, err
	}
	t.group.Kill() // all output has been read afterwards
	r := &result{duration: duration, checks: checks - checksBefore}
	for _, worker := range t.workers {
		if err := r.addWorker(worker.Stdout.String(), start); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// awaitJobs returns when all jobs have finished, or a worker has exited.
func (t *team) awaitJobs(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, longestJobs)
	defer cancel()
	for t.finishedJobs() < t.row.jobs() && t.failure() == nil {
		if err := wait.Sleep(ctx, 100*time.Millisecond); err != nil {
			return fmt.Errorf("%d of %d jobs have finished: %w", t.finishedJobs(), t.row.jobs(), err)
		}
	}
	return nil
}

func (t *team) finishedJobs() (n int) {
	for _, worker := range t.workers {
		n += strings.Count(worker.Stdout.String(), finished)
	}
	return n
}

// failure returns an error if a worker has exited.
func (t *team) failure() error {
	for _, worker := range t.workers {
		if worker.Ended() {
			return fmt.Errorf("a worker of the row %s has exited:\n%s", t.row.name, &worker.Stderr)
		}
	}
	return nil
}
