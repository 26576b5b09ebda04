package rival

import (
	"context"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// deadline replaces the default of 50 ms. On a busy machine,
// a late answer then counts as latency. Otherwise on_failure would decide the check, and the
// result would be discarded. With an even longer deadline, a node does extra work for each check.
const deadline = 250 * time.Millisecond

// timeout is how long the peers wait for an answer.
const timeout = 5 * time.Second

// room is what the nodes may use for counters.
const room = 4 << 30

// ruleText is the rules of every node. Copies to a standby cost, and no rival makes
// any: so the default tier has none, and the tier auto is what users get by default.
func ruleText(l Limit) string {
	return fmt.Sprintf(`tiers:
  default:
    - {name: all, algorithm: token_bucket, limit: %[1]d, window: %[2]v, durability: none}
  auto:
    - {name: all, algorithm: token_bucket, limit: %[1]d, window: %[2]v, durability: auto}
  sync:
    - {name: all, algorithm: token_bucket, limit: %[1]d, window: %[2]v, durability: sync}
  refused:
    - {name: all, algorithm: token_bucket, limit: 1, window: 24h, durability: none}
`, l.Count, l.Window)
}

// start is a node on free ports of loopback.
func start(ctx context.Context, l Limit, cfg node.Config) (*node.Node, error) {
	set, err := rules.Parse("rules.yaml", []byte(ruleText(l)))
	if err != nil {
		return nil, err
	}
	cfg.Rules, cfg.Peer, cfg.Gossip, cfg.Memory = set, "127.0.0.1:0", "127.0.0.1:0", room
	cfg.Deadline = deadline
	return node.Start(ctx, cfg)
}

// leave ends a node. Its counters may be lost.
func leave(n *node.Node) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = n.Leave(ctx)
}

// owner is one node that owns all counters, asked in its own process.
type owner struct {
	limit Limit
	node  *node.Node
}

func (o *owner) Start(ctx context.Context, _ *Env) (err error) {
	o.node, err = start(ctx, o.limit, node.Config{Name: "alone"})
	return err
}

func (o *owner) Caller(int) Ask {
	return func(ctx context.Context, key string) (bool, error) {
		v, err := o.node.Check(ctx, limit.Request{Key: key})
		return v.Allowed, expect(&v, limit.SourceOwner, err)
	}
}

func (o *owner) Stop() { leave(o.node) }

// expect refuses a verdict of another source: on_failure answers fast.
func expect(v *limit.Verdict, source limit.Source, err error) error {
	if err == nil && v.Source != source {
		return fmt.Errorf("the verdict is by %q, not by %q: %+v", v.Source, source, *v)
	}
	return err
}
