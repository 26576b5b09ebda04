package rival

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/bench/profile"
	routing "github.com/ringlimit/ringlimit/forward"
)

// Fleet is real nodes of ringlimit, a process each, as `ringlimit serve` makes them.
type Fleet struct {
	defaults bool // use the default durability and deadline

	limit  Limit
	secret string // with one they speak TLS to each other
	spoe   bool   // they are agents for HAProxy, too
	nodes  []fleetNode
	rules  string // their file
	key    string // the file with their secret; empty: none
}

// NewFleet is nodes whose counters have this limit.
func NewFleet(l Limit) *Fleet { return &Fleet{limit: l} }

type fleetNode struct {
	Name   string `json:"name"`
	HTTP   string `json:"http"`
	GRPC   string `json:"grpc"`
	SPOE   string `json:"spoe"`
	Gossip string `json:"gossip"`
	Admin  string `json:"admin"`
	owns   bool
}

// Start starts so many nodes that own counters and then some that only forward, and
// returns when all have the ring and every copy is made.
func (f *Fleet) Start(ctx context.Context, env *Env, owners, forwarders int) (err error) {
	if f.rules, err = env.write("rules.yaml", f.ruleText()); err != nil {
		return err
	}
	if f.secret != "" {
		if f.key, err = env.write("secret", f.secret); err != nil {
			return err
		}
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
	n, err := f.run(ctx, env, fmt.Sprintf("node-%d", len(f.nodes)), owns)
	if err != nil {
		return fmt.Errorf("ringlimit serve: %w", err)
	}
	f.nodes = append(f.nodes, n)
	return nil
}

func (f *Fleet) run(ctx context.Context, env *Env, name string, owns bool) (fleetNode, error) {
	args := []string{"serve", "--output", "json", "--name", name, "--rules", f.rules,
		"--deadline", f.deadline().String(), "--memory", strconv.Itoa(room), "--owner=" + strconv.FormatBool(owns)}
	for _, port := range []string{"--http", "--grpc", "--peer", "--gossip", "--admin"} {
		args = append(args, port, "127.0.0.1:0")
	}
	if f.spoe {
		args = append(args, "--spoe", "127.0.0.1:0")
	}
	if f.key != "" {
		args = append(args, "--secret-file", f.key)
	}
	if len(f.nodes) > 0 {
		args = append(args, "--join", f.nodes[0].Gossip)
	}
	c, err := env.spawn(env.Ringlimit, args...)
	if err != nil {
		return fleetNode{}, err
	}
	n := fleetNode{owns: owns}
	if err := c.unmarshalLine(ctx, &n); err != nil {
		return n, err
	}
	env.sources = append(env.sources, profile.Source{Name: n.Name, Addr: n.Admin, Kinds: []string{profile.CPU}})
	return n, nil
}

// Settle waits until each node sees so many members and nothing is on the move.
func (f *Fleet) Settle(ctx context.Context, members int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, n := range f.nodes {
		for {
			ready, err := n.settled(ctx, members, f.owners() > 1)
			if err != nil {
				return err
			}
			if ready {
				break
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("%s has not settled in %v", n.Name, patience)
			case <-time.After(50 * time.Millisecond):
			}
		}
	}
	return nil
}

func (f *Fleet) owners() (n int) {
	for i := range f.nodes {
		if f.nodes[i].owns {
			n++
		}
	}
	return n
}

// settled reads the node's metrics. A lone owner has no standby.
func (n *fleetNode) settled(ctx context.Context, members int, copies bool) (bool, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/metrics", nil)
	if err != nil {
		return false, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	seen := map[string]string{}
	for in := bufio.NewScanner(resp.Body); in.Scan(); {
		if name, value, ok := strings.Cut(in.Text(), " "); ok {
			seen[name] = value
		}
	}
	return seen["ringlimit_members"] == strconv.Itoa(members) &&
		seen["ringlimit_partitions_acquiring"] == "0" &&
		(!copies || seen["ringlimit_partitions_unguarded"] == "0"), nil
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
