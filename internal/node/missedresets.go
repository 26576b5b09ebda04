package node

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// resetQueryTime is how long fallback reports wait for a member that does not send its recent resets. Two
	// queries in a row must fit into the time that a leaving node gives its last reports.
	resetQueryTime = 500 * time.Millisecond
	// resetQueryPause is the time between attempts while no member has answered.
	resetQueryPause = 50 * time.Millisecond
	// resetCopyTime is how long a starting node waits for all the resets of one member.
	resetCopyTime = 2 * time.Second
)

// A resetFetcher asks the other members for the resets that this node may have missed. See [owner.ResetQuery].
type resetFetcher struct {
	wanted  <-chan struct{}
	table   *owner.Table
	pool    *peerrpc.Pool
	members func() []membership.Member // all but this node, in a new slice
	resume  func()                     // decides the reports that have waited
	now     func() int64
	logger  *slog.Logger
}

func (n *Node) newResetFetcher() *resetFetcher {
	return &resetFetcher{
		wanted:  n.resetsWanted,
		table:   n.table,
		pool:    n.pool,
		members: n.others,
		resume:  n.driver.ResumeReports,
		now:     n.clock.Now,
		logger:  n.cfg.Logger,
	}
}

// copyResets implements joinHost.
func (n *Node) copyResets(ctx context.Context) {
	n.background.Go(func() { n.resetFetcher.copyAll(ctx) })
}

// copyAll learns all the resets that one member remembers. Nodes keep resets only in memory, so a rolling restart
// would otherwise erase them. The member that has run the longest is asked first.
func (f *resetFetcher) copyAll(ctx context.Context) {
	members := f.members()
	slices.SortFunc(members, func(a, b membership.Member) int { return cmp.Compare(a.Boot, b.Boot) })
	for _, m := range members {
		asking, cancel := context.WithTimeout(ctx, resetCopyTime)
		answered := f.ask(asking, m, math.MaxInt64)
		cancel()
		if answered || ctx.Err() != nil {
			return
		}
	}
}

// run carries out the table's queries until ctx ends.
func (f *resetFetcher) run(ctx context.Context) {
	for {
		select {
		case <-f.wanted:
		case <-ctx.Done():
			return
		}
		query, wanted := f.table.BeginResetQuery()
		if !wanted {
			continue
		}
		f.fetchSince(ctx, query.Since)
		f.table.FinishResetQuery(query)
		f.resume()
	}
}

// fetchSince asks all members until at least one has answered, or until resetQueryTime is over.
func (f *resetFetcher) fetchSince(ctx context.Context, since int64) {
	ctx, cancel := context.WithTimeout(ctx, resetQueryTime)
	defer cancel()
	maxAge := time.Duration(f.now()-since) + resetQueryTime // a member may read the question that much later
	for {
		members := f.members()
		if len(members) == 0 || f.askEach(ctx, members, maxAge) {
			return
		}
		if wait.Sleep(ctx, resetQueryPause) != nil {
			f.logger.Info("no member has sent its recent resets; fallback reports may bring back usage from before a reset that this node has missed")
			return
		}
	}
}

// askEach asks the members concurrently, and reports whether any of them has answered.
func (f *resetFetcher) askEach(ctx context.Context, members []membership.Member, maxAge time.Duration) bool {
	var answered atomic.Bool
	var asking sync.WaitGroup
	for _, m := range members {
		asking.Go(func() {
			if f.ask(ctx, m, maxAge) {
				answered.Store(true)
			}
		})
	}
	asking.Wait()
	return answered.Load()
}

func (f *resetFetcher) ask(ctx context.Context, m membership.Member, maxAge time.Duration) (answered bool) {
	askedAt := f.now()
	resets, err := f.pool.RecentResets(ctx, m, maxAge)
	if err != nil {
		f.logger.Debug("cannot ask a member for its recent resets", "member", string(m.Name()), "error", err)
		return false
	}
	f.table.LearnResets(askedAt, resets)
	return true
}
