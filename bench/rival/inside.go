package rival

import (
	"context"
	"sync/atomic"

	"github.com/ringlimit/ringlimit/bench/load"
	"github.com/ringlimit/ringlimit/internal/base/sidebyside"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/limit"
)

// inside is a node that owns all counters and one that owns none, which is asked, both
// in the caller's process: its figures are of both ends of the hop.
type inside struct {
	limit          Limit
	owner, gateway *node.Node
}

func (b *inside) Start(ctx context.Context, _ *Env) (err error) {
	if b.owner, err = start(ctx, b.limit, node.Config{Name: "owner"}); err != nil {
		return err
	}
	b.gateway, err = start(ctx, b.limit, node.Config{Name: "gateway", Forwarder: true, Join: []string{b.owner.GossipAddr()}})
	if err != nil {
		leave(b.owner)
		return err
	}
	return seesAll(ctx, 2, b.owner, b.gateway)
}

func (b *inside) Caller(int) load.Ask {
	return one(func(ctx context.Context, key string) (bool, error) {
		v, err := b.gateway.Check(ctx, limit.Request{Key: key})
		return v.Allowed, expect(&v, limit.SourceForwarded, err)
	})
}

func (b *inside) Stop() {
	leave(b.gateway)
	leave(b.owner)
}

// insideAll asks the same nodes for many keys at once.
type insideAll struct{ inside }

func (b *insideAll) Caller(int) load.Ask {
	var reqs []limit.Request
	return func(ctx context.Context, keys []string) (admitted int, err error) {
		reqs = reqs[:0]
		for _, key := range keys {
			reqs = append(reqs, limit.Request{Key: key})
		}
		b.gateway.CheckAll(ctx, reqs, func(_ int, v *limit.Verdict, wrong error) {
			if wrong == nil {
				wrong = expect(v, limit.SourceForwarded, nil)
			}
			switch {
			case wrong != nil:
				err = wrong
			case v.Allowed:
				admitted++
			}
		})
		return admitted, err
	}
}

// insideEach asks for them one by one, side by side.
type insideEach struct{ inside }

func (b *insideEach) Caller(i int) load.Ask {
	ask := b.inside.Caller(i)
	return func(ctx context.Context, keys []string) (int, error) {
		var admitted atomic.Int64
		var failed atomic.Pointer[error]
		sidebyside.Run(len(keys), func(i int) (string, bool) { return keys[i], true }, func(i int) {
			n, err := ask(ctx, keys[i:i+1])
			if err != nil {
				failed.Store(&err)
			}
			admitted.Add(int64(n))
		})
		if err := failed.Load(); err != nil {
			return 0, *err
		}
		return int(admitted.Load()), nil
	}
}
