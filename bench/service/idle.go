package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/bench/report"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const idleRow = "idle"

// measureIdle watches replicas of the Go service that get no requests. The sides use so little that they can be
// measured at the same time.
func measureIdle(ctx context.Context, opts *options, w workspace) (report.Table, error) {
	log.Print("measuring: idle nodes")
	if err := w.buildGo(ctx); err != nil {
		return report.Table{}, err
	}
	sides := []*side{
		newSide(service{language: golang(), title: "A member of ten", replicas: 10}, ringlimit, w),
		newSide(service{language: golang(), title: "Alone, without ports", replicas: 1}, ringlimit, w),
	}
	for _, s := range sides {
		defer s.stop()
		if err := s.start(ctx); err != nil {
			return report.Table{}, fmt.Errorf("%s: %w", s.service.title, err)
		}
	}
	_ = timing.Sleep(ctx, calmDown)

	rows := make([][]string, len(sides))
	var group errgroup.Group
	for i, s := range sides {
		group.Go(func() error {
			sample, err := s.watch(ctx, opts)
			rows[i] = idleCells(s.service, sample)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return report.Table{}, err
	}
	head := []string{"An idle embedded node", "CPU, in % of a core", "Context switches per second"}
	return report.Table{Head: head, Rows: rows}, nil
}

// watch takes one long sample. A median of short ones would leave out work that is done rarely.
func (s *side) watch(ctx context.Context, opts *options) (traffic.Sample, error) {
	length := time.Duration(cmp.Or(opts.rounds, golang().rounds)) * 3 * time.Second
	name := fmt.Sprint(idleRow, "-", s.service.replicas)
	awaitProfiles := s.startProfiles(ctx, opts, name, 1, length)
	sample, err := traffic.Observe(s.usageWithSwitches, func() { _ = timing.Sleep(ctx, length) })
	return sample, errors.Join(err, awaitProfiles(), ctx.Err())
}

func (s *side) usageWithSwitches() (traffic.Usage, error) {
	u, err := s.usage()
	if err != nil {
		return u, err
	}
	u.Switches, err = cpu.Switches(s.bed.PIDs()...)
	return u, err
}

func idleCells(svc service, s traffic.Sample) []string {
	nodeSeconds := s.Took.Seconds() * float64(svc.replicas)
	percent := 100 * s.Server.Seconds() / nodeSeconds
	switches := float64(s.Switches) / nodeSeconds
	return []string{svc.title, report.Number(percent), report.Count(switches)}
}
