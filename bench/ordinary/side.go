package main

import (
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A side is a running setup, and what was measured on it.
type side struct {
	setup
	version  *version // nil if the side has no ringlimit nodes
	baseline *side    // the same setup with the other version, if there is one

	tls       bool          // between the nodes
	dataDirs  bool          // the nodes keep their counters on disk
	roundTrip time.Duration // added between the servers

	bed      testbed.Bed
	servers  []int // the process IDs of the nodes or of Redis
	gateways []int
	nodes    []launch.Node
	checkers []traffic.Checker // one for each caller
	filler   traffic.Checker   // creates counters quickly; safe for concurrent use
	cleanups []func()

	// hidesFallbacks says that callers cannot tell who allowed a request. /v1/authorize and gateways also answer 200
	// if on_failure decided, and gateways if no node answered.
	hidesFallbacks bool

	samples []traffic.Sample // one for each round
	warmUp  traffic.Tally    // the checks that preceded the turns
	tally   traffic.Tally    // the checks of all turns
	memory  int64            // the servers' resident bytes after the last turn
}

func (s *side) stop() {
	for _, cleanup := range slices.Backward(s.cleanups) {
		cleanup()
	}
	s.bed.Kill()
}

// addCallers gives each caller of the workload its checker.
func (s *side) addCallers(w *workload, newChecker func() traffic.Checker) {
	for range w.callers {
		s.checkers = append(s.checkers, newChecker())
	}
}

func (s *side) usage() (u traffic.Usage, err error) {
	if u.Server, err = cpu.Precise(s.servers...); err != nil {
		return u, err
	}
	if u.Gateway, err = cpu.Precise(s.gateways...); err != nil {
		return u, err
	}
	u.Caller = cpu.Self()
	u.Switches, err = cpu.Switches(s.servers...)
	return u, err
}

// newConn returns a connection that closes when the side stops.
func (s *side) newConn(address string) *traffic.Conn {
	c := &traffic.Conn{Address: address}
	s.cleanups = append(s.cleanups, c.Close)
	return c
}
