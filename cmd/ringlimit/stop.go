package main

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner/disk"
)

// requestsTimeout is how long a stop waits for open requests. Other limits apply to the rest:
// --drain-timeout to the hand-over, and the node's own to leaving.
const requestsTimeout = 10 * time.Second

// drainableNode is the part of a *ringlimit.Node that a stop needs.
type drainableNode interface {
	Name() string
	Members() []membership.Member
	Partitions() []ringlimit.PartitionInfo
	// Drain hands all counters over to other nodes. If ctx ends first, the error says how many are
	// left. The node still answers requests.
	Drain(ctx context.Context) error
	// Leave ends the node, and writes the counters that are still here to its disk, if it has one.
	// The error contains a *disk.MissingError if some are neither there nor with other nodes.
	Leave(ctx context.Context) error
}

// shutDown stops a node: it tells load balancers, hands the counters over to other nodes, stops
// the servers, and leaves the cluster. The node answers requests until the servers stop. The
// error means that not all counters could be handed over in time, or written to disk.
func (r *runningInstance) shutDown(ctx context.Context, node drainableNode) error {
	r.log.Info("draining")
	r.node.startDraining()
	r.grpc.SetReady(false)
	notice, cancel := context.WithTimeout(ctx, r.shutdownDelay)
	defer cancel()
	draining, cancel := context.WithTimeout(ctx, r.settings.drainTimeout)
	defer cancel()
	left := r.handOver(draining, node)
	r.waitForCallers(notice, node)
	r.stopServers(ctx) // before the node leaves, because open requests need it
	err := node.Leave(draining)
	if missing, ok := errors.AsType[*disk.MissingError](err); ok {
		r.log.Error("stopping with counters that no other node has taken over, and that are not on disk: they start again, unless another node's disk has them", "counters", missing.Counters, "error", missing.Err)
		left = errors.Join(left, r.from.errorf("data-dir", "%w", missing))
	} else if err != nil && left == nil {
		r.log.Warn("the node did not end in order", "error", err)
	}
	r.log.Info("left")
	return withCode(exitCountersLeft, left)
}

// replaceable reports whether another node can take over from this one.
func replaceable(node drainableNode) bool {
	return slices.ContainsFunc(node.Members(), func(m membership.Member) bool { return m.Owns() && string(m.ID) != node.Name() })
}

// standsIn reports whether this node decides for other nodes that are stopping.
func standsIn(node drainableNode) bool {
	name := membership.NodeID(node.Name())
	othersStop := slices.ContainsFunc(node.Members(), func(m membership.Member) bool { return m.State == membership.Draining && m.ID != name })
	return othersStop && slices.ContainsFunc(node.Partitions(), func(p ringlimit.PartitionInfo) bool { return p.Owner == name })
}

// quiet is the time without requests after which a node assumes that no more will come.
const quiet = time.Second

// waitForCallers waits for the end of the notice, when callers have turned to other nodes. If
// no other node serves or depends on this one, it returns as soon as no requests come any more.
func (r *runningInstance) waitForCallers(notice context.Context, node drainableNode) {
	ticker := time.NewTicker(healthInterval)
	defer ticker.Stop()
	for replaceable(node) || r.node.sinceLastRequest() < quiet || standsIn(node) {
		select {
		case <-ticker.C:
		case <-notice.Done():
			return
		}
	}
}

// closeConnections makes clients close their connections while the node drains, each after its
// next response: if the server closed them, requests that are on their way would be lost. Only
// HTTP needs it; the gRPC server sends a GOAWAY when it stops, and answers earlier requests.
func (p *nodeProxy) closeConnections(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.draining.Load() {
			p.noteRequest()
			w.Header().Set("Connection", "close")
		}
		h.ServeHTTP(w, r)
	})
}

func (r *runningInstance) handOver(ctx context.Context, node drainableNode) error {
	began := time.Now()
	if err := node.Drain(ctx); err != nil {
		timeout := r.settings.drainTimeout
		r.log.Error("stopping before all counters were handed over: other nodes continue from their replicas, which may lack 1 % of a limit; counters without a replica start again",
			"drain_timeout", timeout, "error", err)
		return r.from.errorf("drain-timeout", "not all counters were handed over in %v: %w", timeout, err)
	}
	r.log.Info("drained", "took", time.Since(began).Round(time.Millisecond))
	return nil
}

// stopServers stops all servers at the same time, so that a client that keeps one busy does not
// use up the time of the others.
func (r *runningInstance) stopServers(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.requestsTimeout, requestsTimeout))
	defer cancel()
	var closing sync.WaitGroup
	for _, s := range r.servers {
		closing.Go(func() { s.stop(ctx) })
	}
	closing.Wait()
}
