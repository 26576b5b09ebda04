// Package holds connects the holds of one node to its cluster. Package hold has the bookkeeping, without a clock
// or a network, and internal/hold/DESIGN.md explains the protocol. A node has three roles:
//
//   - A [Requester] tells the owners of counters which requests are running, and what they have cost.
//   - The [Owner] counts the holds that all requesters have on this node's counters.
//   - The [Keeper] keeps holds by id for callers in other processes. When the node leaves, it hands off those
//     holds to the Keeper of another node.
//
// A [Service] runs all three.
package holds

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/limit"
)

// A Service manages the holds of one node. It is safe for concurrent use.
type Service struct {
	Requester *Requester // of the requests that this node admits
	Owner     *Owner
	Keeper    *Keeper
	Envoy     *Envoy

	cfg   *Config
	relay *relay

	tended          int64 // when tend last ran
	dropped         int64 // see warnOfDroppedReports
	nextDropWarning int64
}

// New returns a Service. The caller must call Run.
func New(cfg Config) *Service {
	s := &Service{cfg: &cfg}
	s.Owner = newOwner(s.cfg)
	s.Requester = newOwnRequester(s.cfg, s.Owner)
	cfg.Reports.Connect(s.Requester.registry)
	s.Keeper = newKeeper(s.cfg, s.Owner, s.Requester)
	s.relay = newRelay(s.cfg, s.Keeper)
	s.Envoy = newEnvoy(s.Keeper, s.relay, cfg.Logger)
	return s
}

// Run repeats costs, sends reports and expires the holds of dead nodes, until ctx ends.
func (s *Service) Run(ctx context.Context) {
	s.Requester.start()
	defer s.Keeper.stop()
	var hurrying sync.WaitGroup
	hurrying.Go(func() { s.hurryReports(ctx) })
	defer hurrying.Wait()
	timer := time.NewTimer(timing.UntilMultiple(time.Now(), hold.TendEvery))
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			s.tend(s.cfg.Now())
			timer.Reset(timing.UntilMultiple(time.Now(), s.tendInterval()))
		case <-ctx.Done():
			return
		}
	}
}

// tendInterval is longer while the node has no holds, so that an idle node wakes up only for its heartbeats.
func (s *Service) tendInterval() time.Duration {
	switch {
	case s.Len() > 0 || !s.cfg.Reports.IsEmpty() || s.cfg.Table.HasHolds() || s.cfg.Fallback.HasHolds():
		return hold.TendEvery
	case s.cfg.NoPeers:
		return 5 * hold.TendEvery
	}
	return 2 * hold.TendEvery
}

// longestGap is twice the longest tendInterval. After a longer gap, the machine may have slept.
const longestGap = int64(10 * hold.TendEvery)

func (s *Service) tend(now int64) {
	if now-s.tended > longestGap {
		for _, h := range s.cfg.Requesters.all() {
			h.kept.resetTimers()
		}
	}
	s.tended = now
	s.Keeper.retireRequesters()
	s.cfg.Reports.Send(now)
	s.warnOfDroppedReports(now)
	for _, h := range s.cfg.Requesters.all() {
		h.Repeat(now)
		h.reporter.report(now)
	}
	s.Owner.Tend(now)
	s.cfg.Fallback.TendHolds(now, s.Requester.id)
}

// Settle settles the hold with that id, at whichever node keeps it, and waits until the owners of its counters
// have the cost. A negative cost is limit.AsHeld.
func (s *Service) Settle(ctx context.Context, id string, cost int64) error {
	return s.relay.settle(ctx, peerrpc.HoldUpdate{IDs: []string{id}, Cost: cost, Confirm: true})
}

// Renew keeps the holds with these ids for ttl from now, and returns the ids of those that have ended.
func (s *Service) Renew(ctx context.Context, ids []string, ttl time.Duration) (unknown []string, err error) {
	if ttl <= 0 || ttl > requests.MaxHoldTTL {
		return nil, &limit.InputError{Field: "ttl_s", Problem: fmt.Sprintf("is %v; it must be more than 0, and at most %v", ttl, requests.MaxHoldTTL)}
	}
	return s.relay.update(ctx, peerrpc.HoldUpdate{IDs: ids, TTL: ttl})
}

// Len returns the number of holds of counters that this node has as a requester.
func (s *Service) Len() int { return s.cfg.Requesters.Len() }

// Relocate moves all holds to the partitions that their counters have after a change of the seed.
func (s *Service) Relocate() {
	for _, h := range s.cfg.Requesters.all() {
		h.registry.Relocate()
	}
}

// Leave ends this node's part as a requester. The holds of its own process end with it, and cost what they hold.
// The holds of callers in other processes go to another node. If no node adopts them, they end too. Each step
// has its own time limit.
func (s *Service) Leave(ctx context.Context) {
	s.cfg.Requesters.leaving.Store(true)
	s.Envoy.flush(ctx)
	s.flushReports(ctx)
	s.Keeper.leave(ctx)
}

// awaitAll waits until all channels are closed or ctx ends.
func awaitAll(ctx context.Context, all []chan struct{}) {
	for _, done := range all {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}
