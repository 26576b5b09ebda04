package rival

import (
	"context"
	"fmt"
	"net"

	pb "github.com/ringlimit/ringlimit/api/ringlimit/v1"
	"github.com/ringlimit/ringlimit/bench/baseline"
	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/internal/base/verdicts"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/limit"
)

// nodesInside is n nodes of ringlimit in the caller's process, each with every n-th
// caller. With n nodes a check in n needs no hop.
type nodesInside struct {
	limit Limit
	n     int
	nodes []*node.Node
}

func (t *nodesInside) Start(ctx context.Context, _ *Env) error {
	for i := range t.n {
		cfg := node.Config{Name: fmt.Sprintf("node-%d", i)}
		if i > 0 {
			cfg.Join = []string{t.nodes[0].GossipAddr()}
		}
		n, err := start(ctx, t.limit, cfg)
		if err != nil {
			return err
		}
		t.nodes = append(t.nodes, n)
	}
	return seesAll(ctx, t.n, t.nodes...)
}

func (t *nodesInside) Caller(i int) load.Ask {
	n := t.nodes[i%t.n]
	return one(func(ctx context.Context, key string) (bool, error) {
		v, err := n.Check(ctx, limit.Request{Key: key})
		if err == nil && verdicts.Decider(v.Source) != "owner" {
			return false, fmt.Errorf("the verdict is by %q: %+v", v.Source, v)
		}
		return v.Allowed, err
	})
}

func (t *nodesInside) Stop() {
	for i := len(t.nodes) - 1; i >= 0; i-- {
		leave(t.nodes[i])
	}
}

// meshInside is the same with nodes of a unary mesh.
type meshInside struct {
	n      int
	meshes []*baseline.Mesh
}

func (t *meshInside) Start(context.Context, *Env) error {
	addresses, err := launch.FreeAddresses(t.n)
	if err != nil {
		return err
	}
	for i := range t.n {
		d, err := baseline.NewDeciderPer(forLoad.Count, forLoad.Window)
		if err != nil {
			return err
		}
		m, err := baseline.NewMesh(d, addresses, i)
		if err != nil {
			return err
		}
		t.meshes = append(t.meshes, m)
		l, err := net.Listen("tcp", addresses[i])
		if err != nil {
			return err
		}
		go func() { _ = m.Serve(l) }()
	}
	return nil
}

func (t *meshInside) Caller(i int) load.Ask {
	m := t.meshes[i%t.n]
	return one(func(ctx context.Context, key string) (bool, error) {
		v, err := m.Check(ctx, &pb.CheckRequest{Key: key})
		return v.GetAllowed(), err
	})
}

func (t *meshInside) Stop() {
	for _, m := range t.meshes {
		m.Close()
	}
}
