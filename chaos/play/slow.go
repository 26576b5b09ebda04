package play

import (
	"context"
	"fmt"

	"github.com/ringlimit/ringlimit/chaos/cluster"
	"github.com/ringlimit/ringlimit/chaos/scenario"
	"github.com/ringlimit/ringlimit/internal/timing"
)

// throttle limits the CPU time of nodes.
func (st *stage) throttle(ctx context.Context, t *scenario.Throttle) error {
	nodes, err := st.choose(ctx, t.Nodes)
	if err != nil {
		return err
	}
	st.noteStep()
	if err := limitCPU(nodes, t.Percent); err != nil {
		return err
	}
	if t.For == 0 {
		return nil
	}
	if err := timing.Sleep(ctx, t.For); err != nil {
		return err
	}
	return limitCPU(nodes, 0)
}

func limitCPU(nodes []*cluster.Node, percent int) error {
	return inTurn(nodes, func(n *cluster.Node) error { return n.Throttle(percent) })
}

func describeThrottle(t *scenario.Throttle) string {
	text := fmt.Sprintf("limit %s to %d %% of a core", t.Nodes, t.Percent)
	if t.For > 0 {
		text += fmt.Sprint(" for ", t.For)
	}
	return text
}

// fill uses up the keys. If the step says so, it does that through each node in turn, so that
// every node has seen every key denied.
func (st *stage) fill(ctx context.Context, f *scenario.Fill) error {
	if !f.EachNode {
		return st.clients.Fill(ctx, st.chargeable())
	}
	defer st.only.Store(nil)
	for _, n := range st.cluster.Running() {
		st.only.Store(n)
		if err := st.clients.Fill(ctx, st.chargeable()); err != nil {
			return fmt.Errorf("through %s: %w", n.Name, err)
		}
	}
	return nil
}
