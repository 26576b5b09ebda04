package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/prometheus/procfs"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
	"github.com/ringlimit/ringlimit/internal/timing"
)

const (
	seedNodes = 3 // every node joins the first few
	rules     = "tiers: {default: [{name: r, algorithm: sliding_window, limit: 100, window: 1m}]}\n"
)

// These addresses are fixed, because all nodes start at once and have to find each other.
func gossipAddress(node int) string { return fmt.Sprint("127.0.0.1:", 20000+3*node) }
func adminAddress(node int) string  { return fmt.Sprint("127.0.0.1:", 20001+3*node) }
func httpAddress(node int) string   { return fmt.Sprint("127.0.0.1:", 20002+3*node) }

// fleet is the processes of one run.
type fleet struct {
	testbed.Bed
	binary, kind string
	size         int   // how many nodes have been started
	serverPIDs   []int // of the separate cluster, if there is one
}

func (f *fleet) logFile(node int) string { return f.Path(fmt.Sprintf("n%d.log", node)) }

// grow starts more nodes, all at once, and waits until the fleet has settled.
func (f *fleet) grow(ctx context.Context, count int) error {
	for range count {
		if err := f.startNode(f.size); err != nil {
			return err
		}
		f.size++
	}
	for !f.settled(ctx) {
		if err := timing.Sleep(ctx, pollInterval); err != nil {
			return fmt.Errorf("the nodes have not formed one ring: %w", err)
		}
	}
	return nil
}

func (f *fleet) startNode(i int) error {
	command, err := f.command(i)
	if err != nil {
		return err
	}
	command.Log = f.logFile(i)
	_, err = f.Launch(command.With(os.Environ()...)) //nolint:forbidigo // so that a run can try other settings
	return err
}

// settled reports whether every node's ring has all members, and no partition is moving. With a separate cluster,
// it reports whether every instance gets answers from the servers.
func (f *fleet) settled(ctx context.Context) bool {
	for i := range f.size {
		if !f.settledAt(ctx, i) {
			return false
		}
	}
	return true
}

func (f *fleet) settledAt(ctx context.Context, node int) bool {
	if f.kind == separate {
		_, err := launch.Get(ctx, "http://"+httpAddress(node)+"/connected", http.StatusOK)
		return err == nil
	}
	body, err := launch.Get(ctx, "http://"+adminAddress(node)+"/v1/ring", http.StatusOK)
	if err != nil {
		return false
	}
	var ring struct {
		Members            []json.RawMessage
		Incoming, Outgoing int
	}
	err = json.Unmarshal([]byte(body), &ring)
	return err == nil && len(ring.Members) == f.size && ring.Incoming == 0 && ring.Outgoing == 0
}

// usage is what the fleet has used, so far or during a step of the run.
type usage struct {
	nodes, servers time.Duration // CPU time; the servers are those of a separate cluster
	connections    int           // opened by any process in this network namespace
}

func (u usage) cpuSeconds() float64 { return (u.nodes + u.servers).Seconds() }

func (f *fleet) usage() (u usage, err error) {
	self, err := procfs.Self()
	if err != nil {
		return u, err
	}
	network, err := self.Snmp()
	if err != nil {
		return u, err
	}
	nodes, nodesErr := cpu.Precise(f.PIDs()...) // an idle instance uses less than one clock tick
	servers, serversErr := cpu.Precise(f.serverPIDs...)
	return usage{nodes, servers, int(*network.ActiveOpens)}, errors.Join(nodesErr, serversErr)
}

// observe runs a step, and returns what the fleet has used meanwhile, and how many seconds that took.
func (f *fleet) observe(ctx context.Context, step func() error) (used usage, seconds float64, err error) {
	began := time.Now()
	before, err := f.usage()
	if err != nil {
		return used, 0, err
	}
	if err := cmp.Or(step(), ctx.Err()); err != nil {
		return used, 0, err
	}
	seconds = time.Since(began).Seconds()
	after, err := f.usage()
	return usage{after.nodes - before.nodes, after.servers - before.servers, after.connections - before.connections}, seconds, err
}

// deaths counts the log lines about lost members.
func (f *fleet) deaths() (count int, err error) {
	for node := range f.size {
		log, err := os.ReadFile(f.logFile(node))
		if err != nil {
			return 0, err
		}
		count += bytes.Count(log, []byte("a member was lost"))
	}
	return count, nil
}
