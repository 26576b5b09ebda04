package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/prometheus/procfs"

	"github.com/ringlimit/ringlimit/bench/cpu"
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
	binary, dir string
	kind        string
	size        int
	group       launch.Group
	serverPIDs  []int // of the separate cluster, if there is one
}

func (f *fleet) file(name string) string { return filepath.Join(f.dir, name) }

func (f *fleet) logFile(node int) string { return f.file(fmt.Sprintf("n%d.log", node)) }

func (f *fleet) start() error {
	err := errors.Join(
		os.WriteFile(f.file("secret"), []byte(rand.Text()+rand.Text()), 0o600),
		os.WriteFile(f.file("rules.yaml"), []byte(rules), 0o600),
	)
	for i := 0; i < f.size && err == nil; i++ {
		err = f.startNode(i)
	}
	return err
}

func (f *fleet) startNode(i int) error {
	command, err := f.command(i)
	if err != nil {
		return err
	}
	command.Log = f.logFile(i)
	_, err = f.group.Launch(command.With(os.Environ()...)) //nolint:forbidigo // so that a run can try other settings
	return err
}

// awaitRing waits until the nodes have settled.
func (f *fleet) awaitRing(ctx context.Context) error {
	for !f.settled(ctx) {
		if err := timing.Sleep(ctx, pollInterval); err != nil {
			return fmt.Errorf("the nodes have not formed one ring: %w", err)
		}
	}
	return nil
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

// sample has totals over all nodes.
type sample struct {
	at          time.Time
	cpu         float64 // seconds, including those of separate servers
	memory      int     // resident bytes, without those of separate servers
	servers     usage   // of a separate cluster
	deaths      int     // log lines about lost members
	connections int     // opened by any process in this network namespace
}

// sample measures the nodes after a delay.
func (f *fleet) sample(ctx context.Context, delay time.Duration) (sample, error) {
	if err := timing.Sleep(ctx, delay); err != nil {
		return sample{}, err
	}
	self, err := procfs.Self()
	if err != nil {
		return sample{}, err
	}
	network, err := self.Snmp()
	if err != nil {
		return sample{}, err
	}
	s := sample{at: time.Now(), connections: int(*network.ActiveOpens)}
	nodes, err := usageOf(f.group.PIDs())
	if err != nil {
		return sample{}, err
	}
	if s.servers, err = usageOf(f.serverPIDs); err != nil {
		return sample{}, err
	}
	s.cpu, s.memory = nodes.cpu+s.servers.cpu, nodes.memory
	for i := range f.group.PIDs() {
		log, err := os.ReadFile(f.logFile(i))
		if err != nil {
			return sample{}, err
		}
		s.deaths += bytes.Count(log, []byte("a member was lost"))
	}
	return s, nil
}

// usage is what some processes use together.
type usage struct {
	cpu    float64 // seconds
	memory int     // resident bytes
}

func usageOf(pids []int) (u usage, err error) {
	memory, err := cpu.Memory(pids...)
	if err != nil {
		return u, err
	}
	u.memory = int(memory)
	used, err := cpu.Precise(pids...) // an idle instance uses less than one clock tick
	u.cpu = used.Seconds()
	return u, err
}
