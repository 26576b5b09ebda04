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
	"os/exec"
	"path/filepath"
	"time"

	"github.com/prometheus/procfs"
)

const (
	seedNodes = 3 // every node joins the first few
	rules     = "tiers: {default: [{name: r, algorithm: fixed_window, limit: 1000, window: 1h}]}\n"
)

// The ports of a node, as offsets from its first port.
const (
	httpPort = iota
	grpcPort
	peerPort
	gossipPort
	adminPort
)

func address(node, port int) string { return fmt.Sprintf("127.0.0.1:%d", 20000+10*node+port) }

// fleet is the processes of one run.
type fleet struct {
	binary, dir string
	size        int
	nodes       []*exec.Cmd
}

func (f *fleet) file(name string) string { return filepath.Join(f.dir, name) }

func (f *fleet) logFile(node int) string { return f.file(fmt.Sprintf("n%d.log", node)) }

func (f *fleet) start(ctx context.Context) error {
	err := errors.Join(
		os.WriteFile(f.file("secret"), []byte(rand.Text()+rand.Text()), 0o600),
		os.WriteFile(f.file("rules.yaml"), []byte(rules), 0o600),
	)
	for i := 0; i < f.size && err == nil; i++ {
		err = f.startNode(ctx, i)
	}
	return err
}

func (f *fleet) startNode(ctx context.Context, i int) error {
	node := exec.CommandContext(ctx, f.binary, "serve", "--name", fmt.Sprint("n", i),
		"--rules", f.file("rules.yaml"), "--secret-file", f.file("secret"),
		"--http", address(i, httpPort), "--grpc", address(i, grpcPort), "--peer", address(i, peerPort),
		"--gossip", address(i, gossipPort), "--admin", address(i, adminPort))
	for seed := range seedNodes {
		node.Args = append(node.Args, "--join", address(seed, gossipPort))
	}
	log, err := os.Create(f.logFile(i))
	if err != nil {
		return err
	}
	defer log.Close()
	node.Stderr = log
	if err := node.Start(); err != nil {
		return err
	}
	f.nodes = append(f.nodes, node)
	return nil
}

func (f *fleet) stop() {
	for _, node := range f.nodes {
		_ = node.Process.Kill() // fails only if the process has ended
	}
	for _, node := range f.nodes {
		_ = node.Wait() // reports the kill
	}
}

// settled reports whether every node's ring has all members, and no partition is moving.
func (f *fleet) settled(ctx context.Context) bool {
	for i := range f.size {
		if !f.settledAt(ctx, i) {
			return false
		}
	}
	return true
}

func (f *fleet) settledAt(ctx context.Context, node int) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address(node, adminPort)+"/v1/ring", nil)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	var ring struct {
		Members            []json.RawMessage
		Incoming, Outgoing int
	}
	err = json.NewDecoder(response.Body).Decode(&ring)
	return err == nil && len(ring.Members) == f.size && ring.Incoming == 0 && ring.Outgoing == 0
}

// sample has totals over all nodes.
type sample struct {
	at          time.Time
	cpu         float64 // seconds
	memory      int     // resident bytes
	deaths      int     // log lines about lost members
	connections int     // opened by any process in this network namespace
}

// sample measures the nodes after a delay.
func (f *fleet) sample(ctx context.Context, delay time.Duration) (sample, error) {
	if err := sleep(ctx, delay); err != nil {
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
	for i, node := range f.nodes {
		process, err := procfs.NewProc(node.Process.Pid)
		if err != nil {
			return sample{}, err
		}
		stat, err := process.Stat()
		if err != nil {
			return sample{}, err
		}
		log, err := os.ReadFile(f.logFile(i))
		if err != nil {
			return sample{}, err
		}
		s.cpu += stat.CPUTime()
		s.memory += stat.ResidentMemory()
		s.deaths += bytes.Count(log, []byte("a member was lost"))
	}
	return s, nil
}
