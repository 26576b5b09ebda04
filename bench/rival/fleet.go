package rival

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/bench/profile"
	routing "github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// Fleet is real nodes of ringlimit, a process each, as `ringlimit serve` makes them.
type Fleet struct {
	defaults bool // use the default durability and deadline

	limit  Limit
	spoe   bool // they are agents for HAProxy, too
	nodes  []launch.Node
	owners int    // how many of the nodes own counters
	rules  string // their file
}

// NewFleet is nodes whose counters have this limit.
func NewFleet(l Limit) *Fleet { return &Fleet{limit: l} }

// Start starts so many nodes that own counters and then some that only forward, and
// returns when all have the ring and every copy is made.
func (f *Fleet) Start(ctx context.Context, env *Env, owners, forwarders int) (err error) {
	if f.rules, err = env.bed().WriteFile("rules.yaml", f.ruleText()); err != nil {
		return err
	}
	for i := range owners + forwarders {
		if err := f.Add(ctx, env, i < owners); err != nil {
			return err
		}
	}
	return f.Settle(ctx, len(f.nodes))
}

// Add starts one more node, and returns when it is ready: it has the counters that it owns.
func (f *Fleet) Add(ctx context.Context, env *Env, owns bool) error {
	command := launch.Serve(env.Ringlimit, "--rules", f.rules, "--deadline", f.deadline().String(), "--memory", strconv.Itoa(room))
	if f.spoe {
		command.Args = append(command.Args, "--spoe", launch.AnyPort)
	}
	if !owns {
		command.Args = append(command.Args, "--owner=false")
	}
	return f.add(ctx, env, command, owns)
}

func (f *Fleet) add(ctx context.Context, env *Env, command launch.Command, owns bool) error {
	command = command.With(fmt.Sprint("RINGLIMIT_NAME=node-", len(f.nodes))).With(env.Variables...)
	n, err := env.group.StartNode(ctx, command, f.nodes...)
	if err != nil {
		return err
	}
	env.sources = append(env.sources, profile.Source{Name: n.Name, Addr: n.Admin, Kinds: []string{profile.CPU}})
	f.nodes = append(f.nodes, n)
	if owns {
		f.owners++
	}
	return nil
}

// Settle waits until each node sees so many members and nothing is on the move.
func (f *Fleet) Settle(ctx context.Context, members int) error {
	return launch.Settle(ctx, f.nodes, members, f.owners > 1)
}

func (f *Fleet) deadline() time.Duration {
	if f.defaults {
		return routing.DefaultDeadline
	}
	return deadline
}

func (f *Fleet) ruleText() string {
	text := ruleText(f.limit)
	if f.defaults {
		return strings.Replace(text, "durability: none", "durability: auto", 1) // the default tier comes first
	}
	return text
}
