package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/ringlimit/ringlimit/chaos/fault"
	"github.com/ringlimit/ringlimit/chaos/play"
	"github.com/ringlimit/ringlimit/chaos/report"
	"github.com/ringlimit/ringlimit/chaos/scenario"
)

// draw writes the report, if one was asked for.
func (s *settings) draw(runs []report.Run) error {
	if s.report == "" {
		return nil
	}
	f, err := os.Create(s.report)
	if err != nil {
		return err
	}
	return errors.Join(report.Write(f, "ringlimit: chaos", runs), f.Close())
}

// probe finds out before a run of many minutes whether the report can be
// written. An old one stays as it is.
func (s *settings) probe() error {
	if s.report == "" {
		return nil
	}
	f, err := os.OpenFile(s.report, os.O_CREATE|os.O_WRONLY, 0o666)
	if err != nil {
		return fmt.Errorf("--report: %w", err)
	}
	return f.Close()
}

// runAll runs the scenarios one after the other. A broken bound does not keep
// the others from running.
func (s *settings) runAll(ctx context.Context, scenarios []*scenario.Scenario, out, problems io.Writer) (err error) {
	if err := s.probe(); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "ringlimit-chaos-")
	if err != nil {
		return err
	}
	kept := false
	defer func() {
		if !kept {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}()
	if err := errors.Join(s.build(ctx, dir, problems), s.buildOthers(ctx, dir, scenarios, problems)); err != nil {
		return err
	}
	sums := summary{}
	var runs []report.Run
	for _, sc := range scenarios {
		r, err := s.runOne(ctx, sc, filepath.Join(dir, sc.Name), problems)
		if err != nil {
			return fmt.Errorf("%s: %w", sc.Name, err)
		}
		kept = kept || r.Logs != ""
		sums.add(r)
		runs = append(runs, *r)
		if err := s.show(out, r); err != nil {
			return err
		}
	}
	if err := s.draw(runs); err != nil {
		return err
	}
	fmt.Fprintln(problems, sums)
	return sums.err()
}

// build makes the program under test, unless the caller brought one.
func (s *settings) build(ctx context.Context, dir string, problems io.Writer) error {
	if s.Binary != "" {
		var err error
		if s.Binary, err = filepath.Abs(s.Binary); err == nil {
			_, err = exec.LookPath(s.Binary)
		}
		if err != nil {
			return fmt.Errorf("--binary: %w", err)
		}
		return nil
	}
	fmt.Fprintln(problems, "building the program under test")
	var err error
	s.Binary, err = fault.Build(ctx, dir, s.fault)
	return err
}

// buildOthers makes the programs that nodes join or begin with, before any load would suffer from it.
func (s *settings) buildOthers(ctx context.Context, dir string, scenarios []*scenario.Scenario, problems io.Writer) error {
	s.Builds = map[string]string{}
	for _, sc := range scenarios {
		for _, name := range scenario.Builds(sc.Steps) {
			if err := s.buildOther(ctx, dir, name, fault.Build, problems); err != nil {
				return err
			}
		}
		if sc.Platform != nil || sc.Instances > 0 {
			if err := s.buildOther(ctx, dir, scenario.ServiceBuild, s.buildService, problems); err != nil {
				return err
			}
		}
		if sc.From != "" {
			if err := s.buildOther(ctx, dir, sc.From, buildRevision, problems); err != nil {
				return err
			}
		}
	}
	return nil
}

// buildService builds the embedded service from this repository, even if the caller brought a ringlimit program.
func (s *settings) buildService(ctx context.Context, dir, _ string) (string, error) {
	return fault.BuildService(ctx, dir, s.fault)
}

func (s *settings) buildOther(ctx context.Context, dir, name string, build func(ctx context.Context, dir, name string) (string, error), problems io.Writer) error {
	if s.Builds[name] != "" {
		return nil
	}
	fmt.Fprintln(problems, "building the program of", name)
	binary, err := build(ctx, dir, name)
	s.Builds[name] = binary
	return err
}

func (s *settings) runOne(ctx context.Context, sc *scenario.Scenario, dir string, problems io.Writer) (*report.Run, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	bar := newBar(problems, sc.Name)
	defer bar.close()
	options := s.Options
	options.Dir, options.Progress = dir, bar.show
	o, err := play.Play(ctx, sc, options)
	r := &report.Run{Name: sc.Name, About: sc.About, Seed: s.Seed}
	if play.Unable(err) {
		r.Skipped = err.Error()
		return r, nil
	}
	if err != nil {
		return nil, err
	}
	r.Held, r.Inconclusive = o.Held(), o.Inconclusive()
	r.Seconds, r.Stuck, r.Lines = o.Took.Seconds(), o.Stuck, o.Lines
	if s.report != "" {
		r.Series = report.NewSeries(o.History)
	}
	if s.keep || !r.Held {
		r.Logs = dir
		return r, nil
	}
	return r, os.RemoveAll(dir)
}

// summary is the last line.
type summary struct{ held, broken, inconclusive, skipped int }

func (s *summary) add(r *report.Run) {
	switch {
	case r.Skipped != "":
		s.skipped++
	case r.Held:
		s.held++
	case r.Inconclusive:
		s.inconclusive++
	default:
		s.broken++
	}
}

// err returns the worst result as an error, or nil if all scenarios held or were skipped.
func (s summary) err() error {
	switch {
	case s.broken > 0:
		return errBroken
	case s.inconclusive > 0:
		return errInconclusive
	}
	return nil
}

func (s summary) String() string {
	return fmt.Sprintf("%d held, %d broken, %d inconclusive, %d skipped", s.held, s.broken, s.inconclusive, s.skipped)
}
