package rival

import (
	"context"
	"errors"

	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/limit"
)

// forward is a node in the caller's process that owns nothing, so that every check
// takes the hop, and owners in processes of their own.
type forward struct {
	fleet  Fleet
	owners int
	tier   string
	node   *node.Node
}

func (f *forward) Start(ctx context.Context, env *Env) (err error) {
	if err := f.fleet.Start(ctx, env, f.owners); err != nil {
		return err
	}
	f.node, err = start(ctx, f.fleet.limit, node.Config{
		Name: "gateway", Forwarder: true, Join: []string{f.fleet.nodes[0].Gossip},
	})
	if err != nil {
		return err
	}
	return errors.Join(seesAll(ctx, f.owners+1, f.node), f.fleet.Settle(ctx, f.owners+1))
}

// seesAll waits until each node sees so many members.
func seesAll(ctx context.Context, members int, nodes ...*node.Node) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return launch.Await(ctx, func(context.Context) error {
		for _, n := range nodes {
			if len(n.Members()) < members {
				return errors.New("the nodes do not find each other")
			}
		}
		return nil
	})
}

func (f *forward) Caller(int) Ask {
	return func(ctx context.Context, key string) (bool, error) {
		v, err := f.node.Check(ctx, limit.Request{Key: key, Tier: f.tier})
		return v.Allowed, expect(&v, limit.SourceForwarded, err)
	}
}

func (f *forward) Stop() { leave(f.node) }

// denied is a forward whose one counter is used up: the node in the caller's process
// knows, and answers by itself. Every 5 s it asks again.
type denied struct{ forward }

func (d *denied) Start(ctx context.Context, env *Env) error {
	if err := d.forward.Start(ctx, env); err != nil {
		return err
	}
	_, err := d.node.Check(ctx, limit.Request{Key: load.Name(0), Tier: "refused"})
	return err
}

func (d *denied) Caller(int) Ask {
	return func(ctx context.Context, key string) (bool, error) {
		v, err := d.node.Check(ctx, limit.Request{Key: key, Tier: "refused"})
		if v.Source == limit.SourceForwarded {
			return v.Allowed, err
		}
		return v.Allowed, expect(&v, limit.SourceDenyCache, err)
	}
}
