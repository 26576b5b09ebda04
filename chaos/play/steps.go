package play

import (
	"context"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/timing"
)

func (st *stage) steps(ctx context.Context, steps []scenario.Step) error {
	for i := range steps {
		s := &steps[i]
		if s.Repeat != nil {
			if err := st.repeat(ctx, s.Repeat); err != nil {
				return err
			}
			continue
		}
		st.meter.begin(describe(s))
		if err := st.step(ctx, s); err != nil {
			return fmt.Errorf("line %d (%s): %w", s.Line, describe(s), err)
		}
	}
	return nil
}

// repeat does its steps as often as the file says, or, when the caller gave a
// duration, until that has passed.
func (st *stage) repeat(ctx context.Context, r *scenario.Repeat) error {
	began := time.Now()
	for n := 0; ; n++ {
		if st.Duration == 0 && n == r.Times || st.Duration > 0 && n > 0 && time.Since(began) >= st.Duration {
			return nil
		}
		if err := st.steps(ctx, r.Steps); err != nil {
			return fmt.Errorf("round %d: %w", n+1, err)
		}
	}
}

func (st *stage) step(ctx context.Context, s *scenario.Step) error {
	switch {
	case s.Load != nil:
		if err := st.startPrograms(); err != nil {
			return err
		}
		st.demand.Store(s.Load)
		st.load.Set(s.Load.Steady, s.Load.Bursty)
	case s.Fill != nil:
		return within(ctx, s.Fill.Within, func(ctx context.Context) error { return st.fill(ctx, s.Fill) })
	case s.Flood != nil:
		return within(ctx, s.Flood.Within, func(ctx context.Context) error { return st.clients.Flood(ctx, st.keys.Once()) })
	case s.Wait > 0:
		return timing.Sleep(ctx, s.Wait)
	case s.Fresh:
		st.keys.Fresh()
	case s.Forget:
		st.keys.Forget()
	case s.Settle > 0:
		return st.settle(ctx, s.Settle)
	case s.Resets != "":
		return st.resets(ctx, s.Resets)
	case s.ResetKeys > 0:
		return within(ctx, s.ResetKeys, st.resetKeys)
	case s.Audit > 0:
		return st.audit(ctx, s.Audit)
	case s.Limit != nil:
		return st.limit(ctx, s.Limit)
	case s.Expect != nil:
		return st.expect(ctx, s.Expect, s.Line)
	case s.Region != nil:
		return st.region(ctx, s.Region)
	case s.Deploy != nil:
		return st.deploy(ctx, s.Deploy)
	case s.Links != "":
		st.setLinks(s.Links)
	default:
		return st.disturb(ctx, s)
	}
	return nil
}

// disturb does the steps that happen to nodes.
func (st *stage) disturb(ctx context.Context, s *scenario.Step) error {
	switch {
	case s.Join != nil:
		return st.join(ctx, s.Join)
	case s.Signal != nil:
		return st.signal(ctx, s.Signal)
	case s.Pause != nil:
		return st.pause(ctx, s.Pause)
	case s.Freeze != "":
		return st.forEach(ctx, s.Freeze, (*cluster.Node).Pause)
	case s.Resume != "":
		return st.forEach(ctx, s.Resume, (*cluster.Node).Resume)
	case s.Throttle != nil:
		return st.throttle(ctx, s.Throttle)
	case s.Overload != nil:
		return st.overload(ctx, s.Overload)
	case s.Restart != nil:
		return st.restart(ctx, s.Restart)
	case s.Attack != nil:
		return st.attack(ctx, s.Attack)
	case s.Random != nil:
		return st.random(ctx, s.Random)
	case s.KillClients > 0:
		return st.killPrograms(s.KillClients)
	case s.Cut != nil:
		return st.cut(s.Cut)
	case s.Heal:
		return st.heal()
	case s.Start == "":
		return st.arrange(ctx, s)
	}
	nodes, err := st.choose(ctx, s.Start)
	if err != nil {
		return err
	}
	return st.cluster.Start(0, nodes...)
}

// arrange does the steps that change what nodes find when they start or look again.
func (st *stage) arrange(ctx context.Context, s *scenario.Step) error {
	switch {
	case s.Setup != nil:
		return st.setup(ctx, s.Setup)
	case s.Await != nil:
		return st.await(ctx, s.Await)
	case s.Disk != nil:
		return st.disk(ctx, s.Disk)
	case s.Begin != "":
		return st.begin(ctx, s.Begin)
	}
	st.names.Set(st.answer(s.Names))
	return nil
}

func (st *stage) cut(c *scenario.Cut) error {
	event := history.Event{At: st.history.Now(), Kind: history.Cut, Node: history.NoNode, Text: describeCut(c)}
	err := st.links.Cut(c)
	event.Took = st.history.Now() - event.At
	st.history.Mark(event)
	return err
}

func (st *stage) heal() error {
	defer st.history.Mark(history.Event{Kind: history.Healed, Node: history.NoNode})
	return st.links.Heal()
}

// resets notes when budgets are back, or compares with the note.
func (st *stage) resets(ctx context.Context, what scenario.Resets) error {
	at, err := st.clients.Resets(ctx, st.keys.Current())
	if err != nil {
		return stuck{err}
	}
	if what == scenario.NoteResets {
		st.noted = at
		return nil
	}
	for key, now := range at {
		if before, ok := st.noted[key]; ok {
			st.moved = max(st.moved, now.Sub(before).Abs())
		}
	}
	return nil
}

// resetKeys resets every key, and has the judge treat the keys as new. If a reset is undone later, its key is
// denied below the limit.
func (st *stage) resetKeys(ctx context.Context) error {
	for _, key := range st.keys.Current() {
		err := cluster.Await(ctx, func(ctx context.Context) error { return st.clients.ResetUsage(ctx, key) })
		if err != nil {
			return err
		}
	}
	st.keys.Forget()
	return nil
}
