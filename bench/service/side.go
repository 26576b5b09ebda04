package main

import (
	"context"
	"os"
	"slices"

	"github.com/ringlimit/ringlimit/bench/cpu"
	"github.com/ringlimit/ringlimit/bench/internal/testbed"
	"github.com/ringlimit/ringlimit/bench/internal/traffic"
	"github.com/ringlimit/ringlimit/internal/testkit/launch"
)

// A side is a running service with one limiter: its replicas, and the servers that they call.
type side struct {
	service   service
	limiter   limiter
	workspace workspace

	bed      testbed.Bed
	replicas []*replica
	workers  []int         // the processes that the replicas have forked
	nodes    []launch.Node // inside the replicas, or separate
	redis    string        // the address of the primary
}

func newSide(svc service, l limiter, w workspace) *side {
	return &side{service: svc, limiter: l, workspace: w}
}

// start returns when the side is ready for requests. Call stop even if it fails.
func (s *side) start(ctx context.Context) (err error) {
	if s.bed.Dir, err = os.MkdirTemp(s.workspace.dir, "side"); err != nil {
		return err
	}
	if s.limiter.isRedis() {
		if err := s.startRedis(ctx); err != nil {
			return err
		}
	}
	if err := s.service.start(s, ctx); err != nil {
		return err
	}
	for _, r := range s.replicas {
		if err := r.AwaitPort(ctx, r.address); err != nil {
			return err
		}
	}
	return launch.Settle(ctx, s.nodes, len(s.nodes), len(s.nodes) > 1)
}

func (s *side) stop() {
	for _, r := range s.replicas {
		r.disconnect()
	}
	s.bed.Kill()
}

// usage counts every process of the side as a server.
func (s *side) usage() (u traffic.Usage, err error) {
	u.Server, err = cpu.Precise(slices.Concat(s.bed.PIDs(), s.workers)...)
	return u, err
}

// fallbacks returns how many checks on_failure has decided. The responses of the service do not show that.
func (s *side) fallbacks(ctx context.Context) (int64, error) {
	metrics, err := testbed.Metrics(ctx, s.nodes)
	return metrics.Named("ringlimit_checks_total").With("source", "fallback").Sum(), err
}
