package rival

import (
	"context"
	"fmt"
	"strconv"

	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// Fleet is real nodes of ringlimit, a process each, as `ringlimit serve` makes them.
type Fleet struct {
	limit Limit
	spoe  bool // they are agents for HAProxy, too
	nodes []launch.Node
	rules string // their file
}

// NewFleet is nodes whose counters have this limit.
func NewFleet(l Limit) *Fleet { return &Fleet{limit: l} }

// Start starts so many nodes, and returns when all have the ring and every copy is made.
func (f *Fleet) Start(ctx context.Context, env *Env, count int) (err error) {
	if f.rules, err = env.bed().WriteFile("rules.yaml", ruleText(f.limit)); err != nil {
		return err
	}
	for range count {
		if err := f.Add(ctx, env); err != nil {
			return err
		}
	}
	return f.Settle(ctx, count)
}

// Add starts one more node, and returns when it is ready: it has the counters that it owns.
func (f *Fleet) Add(ctx context.Context, env *Env) error {
	command := launch.Serve(env.Ringlimit, "--rules", f.rules, "--deadline", deadline.String(), "--memory", strconv.Itoa(room))
	if f.spoe {
		command.Args = append(command.Args, "--spoe", launch.AnyPort)
	}
	return f.add(ctx, env, command)
}

func (f *Fleet) add(ctx context.Context, env *Env, command launch.Command) error {
	command = command.With(fmt.Sprint("RINGLIMIT_NAME=node-", len(f.nodes))).With(env.Variables...)
	n, err := env.group.StartNode(ctx, command, f.nodes...)
	if err != nil {
		return err
	}
	f.nodes = append(f.nodes, n)
	return nil
}

// Settle waits until each node sees so many members and nothing is on the move.
func (f *Fleet) Settle(ctx context.Context, members int) error {
	return launch.Settle(ctx, f.nodes, members, len(f.nodes) > 1)
}
