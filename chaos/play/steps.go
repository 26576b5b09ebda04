package play

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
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
		if err := st.step(ctx, s); err != nil {
			return fmt.Errorf("line %d (%s): %w", s.Line, st.meter.step, err)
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

// step names a step for the reader, and carries it out.
func (st *stage) step(ctx context.Context, s *scenario.Step) error {
	switch {
	case s.Load != nil:
		st.meter.begin("load %d/s, bursts %d/s", s.Load.Steady, s.Load.Bursty)
		if err := st.replacePrograms(0); err != nil {
			return err
		}
		st.demand.Store(s.Load)
		st.load.Set(s.Load.Steady, s.Load.Bursty)
	case s.Fill != nil:
		st.meter.begin("use up all keys")
		return within(ctx, s.Fill.Within, func(ctx context.Context) error { return st.fill(ctx, s.Fill) })
	case s.Flood != nil:
		st.meter.begin("ask once for each of many keys")
		return within(ctx, s.Flood.Within, func(ctx context.Context) error { return st.clients.Flood(ctx, st.keys.Once()) })
	case s.Wait > 0:
		st.meter.begin("wait %v", s.Wait)
		return timing.Sleep(ctx, s.Wait)
	case s.Fresh:
		st.meter.begin("fresh keys")
		st.keys.Fresh()
	case s.Forget:
		st.meter.begin("forget keys")
		st.keys.Forget()
	case s.Settle > 0:
		st.meter.begin("settle")
		return st.settle(ctx, s.Settle)
	case s.Resets != "":
		st.meter.begin("%s resets", s.Resets)
		return st.resets(ctx, s.Resets)
	case s.ResetKeys > 0:
		st.meter.begin("reset all keys")
		return within(ctx, s.ResetKeys, st.resetKeys)
	case s.Audit > 0:
		st.meter.begin("audit the usage")
		return st.audit(ctx, s.Audit)
	case s.Limit != nil:
		st.meter.begin("limit of %s to %d at %s", s.Limit.Class, s.Limit.To, s.Limit.Node)
		return st.limit(ctx, s.Limit)
	case s.Expect != nil:
		st.meter.begin("measure for %v", s.Expect.For)
		return st.expect(ctx, s.Expect, s.Line)
	case s.Region != nil:
		st.meter.begin("region %s: %s", s.Region.Name, s.Region.Do)
		return st.region(ctx, s.Region)
	case s.Deploy != nil:
		st.meter.begin("%s", describeDeploy(s.Deploy))
		return st.deploy(ctx, s.Deploy)
	case s.Links != "":
		st.meter.begin("links between regions: %s", s.Links)
		st.setLinks(s.Links)
	default:
		return st.disturb(ctx, s)
	}
	return nil
}

// noteStep puts the name of the step under way into the history.
func (st *stage) noteStep() {
	st.history.Mark(history.Event{Kind: history.Note, Node: history.NoNode, Text: st.meter.step})
}

// disturb does the steps that happen to nodes.
func (st *stage) disturb(ctx context.Context, s *scenario.Step) error {
	switch {
	case s.Join != nil:
		st.meter.begin("join %d", s.Join.Count)
		return st.join(ctx, s.Join)
	case s.Signal != nil && s.Signal.Kill:
		st.meter.begin("SIGKILL %s", s.Signal.Nodes)
		return st.signal(ctx, s.Signal)
	case s.Signal != nil:
		st.meter.begin("SIGTERM %s", s.Signal.Nodes)
		return st.signal(ctx, s.Signal)
	case s.Pause != nil:
		st.meter.begin("SIGSTOP %s for %v", s.Pause.Nodes, s.Pause.For)
		return st.pause(ctx, s.Pause)
	case s.Freeze != "":
		st.meter.begin("SIGSTOP %s", s.Freeze)
		return st.forEach(ctx, s.Freeze, (*cluster.Node).Pause)
	case s.Resume != "":
		st.meter.begin("SIGCONT %s", s.Resume)
		return st.forEach(ctx, s.Resume, (*cluster.Node).Resume)
	case s.Throttle != nil:
		st.meter.begin("%s", describeThrottle(s.Throttle))
		return st.throttle(ctx, s.Throttle)
	case s.Overload != nil:
		st.meter.begin("offer %v times the peak rate over %s, for %v each", s.Overload.Times, s.Overload.Protocol, s.Overload.For)
		return st.overload(ctx, s.Overload)
	case s.Restart != nil:
		st.meter.begin("restart %s", s.Restart.Nodes)
		return st.restart(ctx, s.Restart)
	case s.Attack != nil:
		st.meter.begin("%s at %s for %v", s.Attack.Kind, s.Attack.Nodes, s.Attack.For)
		return st.attack(ctx, s.Attack)
	case s.Random != nil:
		st.meter.begin("random harm for %v", s.Random.For)
		return st.random(ctx, s.Random)
	case s.KillClients > 0:
		st.meter.begin("kill %d clients", s.KillClients)
		return st.replacePrograms(s.KillClients)
	case s.Cut != nil:
		st.meter.begin("cut %s", describeCut(s.Cut))
		return st.cut(s.Cut)
	case s.Heal:
		st.meter.begin("heal")
		return st.heal()
	case s.Start == "":
		return st.arrange(ctx, s)
	}
	st.meter.begin("start %s", s.Start)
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
		st.meter.begin("setup of %s", s.Setup.Nodes)
		return st.forEach(ctx, s.Setup.Nodes, func(n *cluster.Node) error { return st.setup(n, s.Setup) })
	case s.Await != nil:
		st.meter.begin("await %q in %s of %s", s.Await.Text, s.Await.In, s.Await.Nodes)
		return st.await(ctx, s.Await)
	case s.Disk != nil && s.Disk.Full:
		st.meter.begin("fill the disk of %s", s.Disk.Nodes)
		return st.forEach(ctx, s.Disk.Nodes, (*cluster.Node).FillDisk)
	case s.Disk != nil:
		st.meter.begin("free the disk of %s", s.Disk.Nodes)
		return st.forEach(ctx, s.Disk.Nodes, (*cluster.Node).FreeDisk)
	case s.Begin != "":
		st.meter.begin("ringlimit begin at %s", s.Begin)
		return st.begin(ctx, s.Begin)
	}
	st.meter.begin("names: %s", s.Names)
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

func describeCut(k *scenario.Cut) string {
	how := []string{fmt.Sprintf("%d%%", k.Percent)}
	if k.Delay > 0 {
		how[0] = fmt.Sprintf("%v ± %v late", k.Delay, k.Jitter)
	}
	if k.Only != "" {
		how = append(how, string(k.Only))
	}
	if !k.Both {
		how = append(how, "one way")
	}
	return fmt.Sprintf("%v from %v (%s)", k.From, k.To, strings.Join(how, ", "))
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
			st.evidence.Moved = max(st.evidence.Moved, now.Sub(before).Abs())
		}
	}
	return nil
}

// resetKeys resets every key, and has the judge treat the keys as new. If a reset is undone later, its key is
// denied below the limit.
func (st *stage) resetKeys(ctx context.Context) error {
	for _, key := range st.keys.Current() {
		err := launch.Await(ctx, func(ctx context.Context) error { return st.clients.ResetUsage(ctx, key) })
		if err != nil {
			return err
		}
	}
	st.keys.Forget()
	return nil
}
