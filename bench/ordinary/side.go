package main

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/internal/launch"
)

// A side is a running setup, and what was measured on it.
type side struct {
	setup
	version  *version // nil if the side has no ringlimit nodes
	baseline *side    // the same setup with the other version, if there is one
	dir      string   // for configuration files

	tls       bool          // between the nodes
	dataDirs  bool          // the nodes keep their counters on disk
	roundTrip time.Duration // added between the servers

	group    launch.Group
	servers  []int // the process IDs of the nodes or of Redis
	gateways []int
	nodes    []launch.Node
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

// bed starts the side's servers.
func (s *side) bed() testbed.Bed { return testbed.Bed{Dir: s.dir, Group: &s.group} }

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
