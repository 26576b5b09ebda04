package play

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/chaos/attack"
	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/keyspace"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/timing"
)

func (st *stage) join(ctx context.Context, j *scenario.Join) error {
	var nodes []*cluster.Node
	for range j.Count {
		n, err := st.cluster.Add(cluster.Variant{Secret: j.Alien, Binary: st.Builds[j.Build], Refused: j.Refused != ""})
		if err != nil {
			return err
		}
		nodes = append(nodes, n)
	}
	err := st.cluster.Start(j.Clock, nodes...)
	switch {
	case err != nil:
		return err
	case j.Refused != "":
		return within(ctx, bootTime, func(ctx context.Context) error { return cluster.AwaitRefused(ctx, j.Refused, nodes...) })
	case j.Ready:
		return within(ctx, bootTime, func(ctx context.Context) error { return st.cluster.AwaitReady(ctx, nodes...) })
	}
	return nil
}

// signal ends nodes, all at once, and waits for their end.
func (st *stage) signal(ctx context.Context, s *scenario.Signal) error {
	nodes, err := st.choose(ctx, s.Nodes)
	if err != nil {
		return err
	}
	if err := st.end(ctx, s.Kill, nodes); err != nil || s.Wait == 0 {
		return err
	}
	return gone(ctx, s.Wait, nodes)
}

func (st *stage) end(ctx context.Context, kill bool, nodes []*cluster.Node) error {
	if !kill {
		return inTurn(nodes, (*cluster.Node).Terminate)
	}
	owned, err := st.owned(ctx, nodes)
	if err != nil {
		return err
	}
	return inTurn(nodes, func(n *cluster.Node) error { return n.Kill(owned[n.Name]) })
}

func gone(ctx context.Context, d time.Duration, nodes []*cluster.Node) error {
	return within(ctx, d, func(ctx context.Context) error {
		return cluster.AwaitEach(ctx, nodes, func(n *cluster.Node) error {
			if !n.Down() {
				return fmt.Errorf("%s has not ended; see %s", n.Name, n.Log())
			}
			return nil
		})
	})
}

func (st *stage) pause(ctx context.Context, p *scenario.Pause) error {
	nodes, err := st.choose(ctx, p.Nodes)
	if err != nil {
		return err
	}
	if err := inTurn(nodes, (*cluster.Node).Pause); err != nil {
		return err
	}
	if err := timing.Sleep(ctx, p.For); err != nil {
		return err
	}
	return inTurn(nodes, (*cluster.Node).Resume)
}

// exitTime is how long a node may take from SIGTERM to its end when it is
// restarted: longer than it waits for its last requests and for gossip.
const exitTime = 40 * time.Second

func (st *stage) restart(ctx context.Context, r *scenario.Restart) error {
	return st.forEach(ctx, r.Nodes, func(n *cluster.Node) error {
		if err := st.restartOne(ctx, n, r); err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
		return nil
	})
}

func (st *stage) restartOne(ctx context.Context, n *cluster.Node, r *scenario.Restart) error {
	one := []*cluster.Node{n}
	if err := st.end(ctx, r.Kill, one); err != nil {
		return err
	}
	if err := gone(ctx, exitTime, one); err != nil {
		return err
	}
	if err := timing.Sleep(ctx, r.Down); err != nil {
		return err
	}
	if st.From != "" {
		n.Change(func(v *cluster.Variant) { v.Binary = st.program(r.Back) })
	}
	if r.Settle == 0 {
		return st.cluster.Start(0, n)
	}
	if err := st.bring(ctx, n); err != nil {
		return err
	}
	return st.settle(ctx, r.Settle)
}

// attack sends nodes what is no request, while the load goes on.
func (st *stage) attack(ctx context.Context, a *scenario.Attack) error {
	nodes, err := st.choose(ctx, a.Nodes)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, a.For)
	defer cancel()
	var attacks sync.WaitGroup
	defer attacks.Wait()
	for _, n := range nodes {
		switch a.Kind {
		case scenario.Garbage:
			for _, p := range n.Ports() {
				seed := st.rand.Uint64()
				attacks.Go(func() { attack.Garbage(ctx, p, seed) })
			}
		case scenario.SlowHeaders:
			attacks.Go(func() { attack.SlowHeaders(ctx, n.Ports()[0], a.Connections) })
		}
	}
	return nil
}

// limit changes a rule at a node. A node that does not take it breaks a promise.
func (st *stage) limit(ctx context.Context, l *scenario.Limit) error {
	i := slices.IndexFunc(st.Counts, func(c scenario.Class) bool { return c.Name == l.Class })
	return st.forEach(ctx, l.Node, func(n *cluster.Node) error {
		st.history.Mark(history.Event{Kind: history.Note, Node: n.Number, Text: fmt.Sprintf("limit of %s to %d at %s", l.Class, l.To, n.Name)})
		if err := n.SetRule(ctx, keyspace.Rule(&st.Counts[i], l.To)); err != nil {
			return stuck{err}
		}
		return nil
	})
}
