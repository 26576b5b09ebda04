package server

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/disk"
)

// requestsTimeout is how long a stop waits for open requests. Other limits apply to the rest:
// --drain-timeout to the hand-over, and the node's own to leaving.
const requestsTimeout = 10 * time.Second

// ErrInterrupted, as the cause of the end of Run's context, makes the server stop without its shutdown delay. It is for
// Ctrl-C: a server in a terminal has no load balancer to wait for.
var ErrInterrupted = errors.New("interrupted")

// CountersLeftError means that the server has stopped before all counters were with other nodes or on disk.
type CountersLeftError struct{ Err error }

func (e *CountersLeftError) Error() string { return e.Err.Error() }
func (e *CountersLeftError) Unwrap() error { return e.Err }

// drainableNode is the part of a node that a stop needs.
type drainableNode interface {
	Name() string
	Members() []membership.Member
	Partitions() []node.PartitionInfo
	// Drain hands all counters over to other nodes. If ctx ends first, the error says how many are
	// left. The node still answers requests.
	Drain(ctx context.Context) error
	// Leave ends the node, and writes the counters that are still here to its disk, if it has one.
	// The error contains a *disk.MissingError if some are neither there nor with other nodes.
	Leave(ctx context.Context) error
}

// shutDown stops a node: it reports that it is not ready, hands the counters over to other nodes, stops the services,
// and leaves the cluster. It answers requests for at least delay, so that load balancers have time to notice.
func (s *Server) shutDown(ctx context.Context, node drainableNode, delay time.Duration) error {
	s.log.Info("draining")
	s.node.startDraining()
	s.grpc.SetReady(false)
	notice, cancel := context.WithTimeout(ctx, delay)
	defer cancel()
	draining, cancel := context.WithTimeout(ctx, s.settings.DrainTimeout)
	defer cancel()
	left := s.handOver(draining, node)
	s.waitForCallers(notice, node)
	s.stopServices(ctx) // before the node leaves, because open requests need it
	err := node.Leave(draining)
	if missing, ok := errors.AsType[*disk.MissingError](err); ok {
		s.log.Error("stopping with counters that were neither handed off nor written to disk; they reset unless another node has them on disk", "counters", missing.Counters, "error", missing.Err)
		left = errors.Join(left, s.settings.Errorf("data-dir", "%w", missing))
	} else if err != nil && left == nil {
		s.log.Warn("the node did not shut down cleanly", "error", err)
	}
	s.log.Info("left")
	if left != nil {
		return &CountersLeftError{left}
	}
	return nil
}

// replaceable reports whether another node can take over from this one.
func replaceable(node drainableNode) bool {
	return slices.ContainsFunc(node.Members(), func(m membership.Member) bool { return m.Owns() && string(m.ID) != node.Name() })
}

// ownsForStoppingNodes reports whether this node owns partitions while other nodes are stopping.
func ownsForStoppingNodes(n drainableNode) bool {
	name := membership.NodeID(n.Name())
	othersStop := slices.ContainsFunc(n.Members(), func(m membership.Member) bool { return m.State == membership.Draining && m.ID != name })
	return othersStop && slices.ContainsFunc(n.Partitions(), func(p node.PartitionInfo) bool { return p.Owner == name })
}

// quiet is the time without requests after which a node assumes that no more will come.
const quiet = time.Second

// waitForCallers waits for the end of the shutdown delay, by which callers have turned to other nodes. If
// no other node serves or depends on this one, it returns as soon as no requests come any more.
func (s *Server) waitForCallers(notice context.Context, node drainableNode) {
	for replaceable(node) || s.node.sinceLastRequest() < quiet || ownsForStoppingNodes(node) {
		if timing.Sleep(notice, healthInterval) != nil {
			return
		}
	}
}

// CloseWhenDraining makes clients close their connections while the node drains, each after its
// next response: if the server closed them, requests that are on their way would be lost. Only
// HTTP needs it; the gRPC server sends a GOAWAY when it stops, and answers earlier requests.
// A withdrawn node does the same with some of its responses.
func (p *NodeProxy) CloseWhenDraining(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		draining := p.draining.Load()
		if draining {
			p.noteRequest()
		}
		if draining || p.dismissal.closesConnection() {
			w.Header().Set("Connection", "close")
			w.Header().Set("Ringlimit-Draining", "1") // a sidecar does not pass on Connection
		}
		h.ServeHTTP(w, r)
	})
}

func (s *Server) handOver(ctx context.Context, node drainableNode) error {
	began := time.Now()
	if err := node.Drain(ctx); err != nil {
		timeout := s.settings.DrainTimeout
		s.log.Error("stopping before all counters were handed off; other nodes continue from replicas, which may lack the latest usage, and counters without a replica reset",
			"drain_timeout", timeout, "error", err)
		return s.settings.Errorf("drain-timeout", "not all counters were handed off in %v: %w", timeout, err)
	}
	s.log.Info("drained", "took", time.Since(began).Round(time.Millisecond))
	return nil
}

// stopServices stops all services at the same time, so that a client that keeps one busy does not
// use up the time of the others.
func (s *Server) stopServices(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, s.requestsTimeout)
	defer cancel()
	var closing sync.WaitGroup
	for _, service := range s.services {
		closing.Go(func() { service.stop(ctx) })
	}
	closing.Wait()
}
