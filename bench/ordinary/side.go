package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/chaos/process"
)

// A side is a running setup, and what was measured on it.
type side struct {
	setup
	version  *version // nil if the side has no ringlimit nodes
	baseline *side    // the same setup with the other version, if there is one
	dir      string   // for logs and configuration files

	tls       bool          // between the nodes
	dataDirs  bool          // the nodes keep their counters on disk
	roundTrip time.Duration // added between the servers

	group    process.Group
	servers  []int // the process IDs of the nodes or of Redis
	gateways []int
	nodes    []node
	checkers []checker // one for each caller
	filler   checker   // creates counters quickly; safe for concurrent use
	cleanups []func()

	// hidesFallbacks says that callers cannot tell who allowed a request. /v1/authorize and gateways also answer 200
	// if on_failure decided, and gateways if no node answered.
	hidesFallbacks bool

	samples []sample // one for each round
	warmUp  tally    // the checks that preceded the turns
	tally   tally    // the checks of all turns
	memory  int64    // the servers' resident bytes after the last turn
}

func (s *side) stop() {
	for _, cleanup := range slices.Backward(s.cleanups) {
		cleanup()
	}
	s.group.Kill()
}

// addCallers gives each caller of the workload its checker.
func (s *side) addCallers(w *workload, newChecker func() checker) {
	for range w.callers {
		s.checkers = append(s.checkers, newChecker())
	}
}

// writeFile writes a file for the side's processes, and returns its path.
func (s *side) writeFile(name, text string) (string, error) {
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	return path, os.WriteFile(path, []byte(text), 0o600)
}

// usage is what processes have used, since they started or during a turn.
type usage struct {
	server, gateway, caller time.Duration // CPU time
	switches                int64         // the servers' context switches
}

func (u usage) minus(before usage) usage {
	return usage{u.server - before.server, u.gateway - before.gateway, u.caller - before.caller, u.switches - before.switches}
}

func (s *side) usage() (u usage, err error) {
	if u.server, err = cpu.Precise(s.servers...); err != nil {
		return u, err
	}
	if u.gateway, err = cpu.Precise(s.gateways...); err != nil {
		return u, err
	}
	u.caller = cpu.Self()
	u.switches, err = cpu.Switches(s.servers...)
	return u, err
}

// A child is a process of a side.
type child struct {
	*process.Process
	name string
	log  string // the file with its output
}

// spawn starts a command. The process inherits no environment variables, and gets only those in env.
func (s *side) spawn(name string, env []string, command ...string) (*child, error) {
	if len(env) > 0 {
		command = slices.Concat([]string{"env"}, env, command)
	}
	log := filepath.Join(s.dir, name+".log")
	p, err := s.group.Start(log, command[0], command[1:]...)
	return &child{p, name, log}, err
}

// await calls ready until it succeeds, the process ends, or a minute has passed.
func (c *child) await(ctx context.Context, ready func() error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		err := ready()
		if err == nil {
			return nil
		}
		select {
		case <-c.Done():
			return fmt.Errorf("%s has ended: %s", c.name, c.lastOutput())
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w: %s", c.name, err, c.lastOutput())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (c *child) lastOutput() string {
	output, err := os.ReadFile(c.log)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(output[max(0, len(output)-600):]))
}

// freeAddresses returns n different loopback addresses on which nothing listens.
func freeAddresses(n int) (addresses []string, err error) {
	for range n {
		l, err := net.Listen("tcp", anyPort)
		if err != nil {
			return nil, err
		}
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses, nil
}

const anyPort = "127.0.0.1:0"

func portOf(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
