package holds

import (
	"context"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/membership"
)

const (
	// reportTimeout is how long an owner has for a report and the lists that it asks for.
	reportTimeout = 2 * time.Second
	// holdsPerMessage is the number of holds after which the lists for an owner continue in another message.
	holdsPerMessage = 256
)

// A reporter tells the owners which holds one registry has. Each owner gets one report at a time.
type reporter struct {
	cfg      *Config
	registry *hold.Registry
	local    *Owner // gets the reports for this node

	mu      sync.Mutex
	stopped bool
	pending map[membership.NodeID]*pendingReport // the reports that have no answer yet
}

type pendingReport struct {
	cancel context.CancelFunc
	done   chan struct{}
}

func newReporter(cfg *Config, registry *hold.Registry, local *Owner) *reporter {
	return &reporter{cfg: cfg, registry: registry, local: local, pending: map[membership.NodeID]*pendingReport{}}
}

// report sends a report, if one is due, to each owner that has answered the previous report.
func (r *reporter) report(now int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return
	}
	report := r.registry.Report(now)
	if report == nil {
		return
	}
	for _, m := range r.cfg.Host.Members() {
		if !m.Owner || r.pending[m.ID] != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), reportTimeout)
		r.pending[m.ID] = &pendingReport{cancel: cancel, done: make(chan struct{})}
		go func() {
			defer r.finish(m.ID)
			r.reconcile(ctx, m.ID, report)
		}()
	}
}

func (r *reporter) finish(to membership.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending[to].cancel()
	close(r.pending[to].done)
	delete(r.pending, to)
}

// await waits until the reports that are under way have their answers, or ctx ends.
func (r *reporter) await(ctx context.Context) {
	var all []chan struct{}
	r.mu.Lock()
	for _, p := range r.pending {
		all = append(all, p.done)
	}
	r.mu.Unlock()
	awaitAll(ctx, all)
}

// stop cancels the reports that are under way, waits for their goroutines, and prevents further reports.
func (r *reporter) stop() {
	r.mu.Lock()
	r.stopped = true
	for _, p := range r.pending {
		p.cancel()
	}
	r.mu.Unlock()
	r.await(context.Background())
}

// reconcile sends a report to an owner, and then the full lists of the partitions in which the owner differs.
func (r *reporter) reconcile(ctx context.Context, with membership.NodeID, report *hold.Report) {
	differing := r.send(ctx, with, report)
	for len(differing) > 0 && ctx.Err() == nil {
		lists := &hold.Report{Requester: report.Requester}
		for n := 0; n < holdsPerMessage && len(differing) > 0; differing = differing[1:] {
			list := r.registry.List(differing[0], r.cfg.Now())
			lists.Lists = append(lists.Lists, list)
			n += len(list.Holds)
		}
		r.send(ctx, with, lists)
	}
}

// send ignores an error, because the next report has the same information.
func (r *reporter) send(ctx context.Context, to membership.NodeID, report *hold.Report) (differing []int) {
	self := r.cfg.Host.Self()
	if to == self.ID {
		return r.local.Reported(self.ID, self.Boot, report)
	}
	differing, _ = r.cfg.Peers.Reconcile(ctx, to, report)
	return differing
}
