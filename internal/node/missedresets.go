package node

import (
	"context"
	"log/slog"
	"math"
	"math/rand/v2"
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
	// resetCopyTime is how long a starting node tries to copy the resets of other members.
	resetCopyTime = 5 * time.Second
	// resetCopySources is how many members it asks. An answer can take up to 2 MB.
	resetCopySources = 4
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

// copyAll learns all the resets that a few members remember. Nodes keep resets only in memory, so a rolling restart
// would otherwise erase them.
func (f *resetFetcher) copyAll(ctx context.Context) {
	f.fetch(ctx, resetCopyTime, f.someMembers, math.MaxInt64)
}

// someMembers chooses the members for copyAll. It chooses at random, so that the gaps of one member do not spread to all nodes.
func (f *resetFetcher) someMembers() []membership.Member {
	members := f.members()
	rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	return members[:min(len(members), resetCopySources)]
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
		maxAge := time.Duration(f.now()-query.Since) + resetQueryTime // a member may read the question that much later
		f.fetch(ctx, resetQueryTime, f.members, maxAge)
		f.table.FinishResetQuery(query)
		f.resume()
	}
}

// fetch asks the chosen members until at least one has answered, or until the timeout.
func (f *resetFetcher) fetch(ctx context.Context, timeout time.Duration, choose func() []membership.Member, maxAge time.Duration) {
	asking, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		members := choose()
		if len(members) == 0 || f.askEach(asking, members, maxAge) {
			return
		}
		if wait.Sleep(asking, resetQueryPause) != nil {
			break
		}
	}
	if ctx.Err() == nil {
		f.logger.Warn("no member has sent its recent resets; if this node has missed a reset, a fallback report may bring back earlier usage")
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
