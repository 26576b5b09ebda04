package main

import (
	"context"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
)

const fillers = 128 // the callers that create a million counters

// measure starts the sides, lets them take turns, and stops them. The results are left in the sides.
func measure(ctx context.Context, opts *options, dir string, w *workload, sides []*side) (err error) {
	for _, s := range sides {
		defer s.stop()
		s.tls = opts.tls
		s.roundTrip = w.roundTrip
		if s.bed.Dir, err = os.MkdirTemp(dir, s.name); err != nil {
			return err
		}
	}
	if err := together(sides, func(s *side) error { return s.start(ctx, s, w) }); err != nil {
		return err
	}

	for round := range opts.rounds {
		t := w.turn(round, opts.slice)
		if round == 0 && !w.saturated() {
			for _, s := range sides {
				s.warm(ctx, w, t.Keys)
			}
		}
		for _, s := range sides {
			if w.saturated() {
				s.warm(ctx, w, t.Keys)
			}
			if err := s.takeTurn(ctx, t); err != nil {
				return fmt.Errorf("%s: %w", s.title, err)
			}
		}
	}
	return together(sides, func(s *side) (err error) {
		s.memory, err = cpu.Memory(s.servers...)
		return err
	})
}

// together calls f for all sides at once.
func together(sides []*side, f func(*side) error) error {
	var group errgroup.Group
	for _, s := range sides {
		group.Go(func() error {
			if err := f(s); err != nil {
				return fmt.Errorf("%s: %w", s.title, err)
			}
			return nil
		})
	}
	return group.Wait()
}

// warm checks every key once. That opens the connections, creates the counters, and lets a client learn
// the owners.
func (s *side) warm(ctx context.Context, w *workload, keys traffic.KeyRange) {
	checkers := s.checkers
	if w.kind == manyKeys {
		checkers = slices.Repeat([]traffic.Checker{s.filler}, fillers)
	}
	s.warmUp.Add(traffic.CheckEach(ctx, keys, checkers))
}

func (s *side) takeTurn(ctx context.Context, t traffic.Turn) error {
	before, err := s.allowedInMetrics(ctx)
	if err != nil {
		return err
	}
	sample, tally, err := t.Run(ctx, s.checkers, s.usage)
	if err != nil {
		return err
	}
	after, err := s.allowedInMetrics(ctx)
	if err != nil {
		return err
	}
	if s.hidesFallbacks {
		tally.Confirm(after.since(before))
	}
	s.samples = append(s.samples, sample)
	s.tally.Add(tally)
	return nil
}

// allowedInMetrics returns the checks that the owners have allowed, if the side hides fallbacks.
func (s *side) allowedInMetrics(ctx context.Context) (checkCounts, error) {
	counts := checkCounts{}
	if !s.hidesFallbacks {
		return counts, nil
	}
	metrics, err := testbed.Metrics(ctx, s.nodes)
	counts.add(metrics)
	return counts, err
}
