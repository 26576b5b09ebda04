package node

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// resetQueryTime is how long fallback reports wait for a member that does not send its recent resets.
const resetQueryTime = time.Second

// A resetFetcher asks the other members for the resets that this node may have missed. See [owner.ResetQuery].
type resetFetcher struct {
	wanted  <-chan struct{}
	table   *owner.Table
	pool    *peerrpc.Pool
	members func() []membership.Member // all but this node
	resume  func()                     // decides the reports that have waited
	now     func() int64
	timeout time.Duration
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
		timeout: max(resetQueryTime, n.cfg.Deadline),
		logger:  n.cfg.Logger,
	}
}

// run answers the table's queries until ctx ends.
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
		f.askAll(ctx, query.Since)
		f.table.FinishResetQuery(query)
		f.resume()
	}
}

// askAll does not try a silent member again. Any one member that was reached by a reset can report it.
func (f *resetFetcher) askAll(ctx context.Context, since int64) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	var asking sync.WaitGroup
	for _, m := range f.members() {
		asking.Go(func() { f.ask(ctx, m, since) })
	}
	asking.Wait()
}

func (f *resetFetcher) ask(ctx context.Context, m membership.Member, since int64) {
	askedAt := f.now()
	maxAge := time.Duration(askedAt-since) + f.timeout // the member may read the question that much later
	resets, err := f.pool.RecentResets(ctx, m, maxAge)
	if err != nil {
		f.logger.Debug("cannot ask a member for its recent resets", "member", string(m.Name()), "error", err)
		return
	}
	f.table.LearnResets(askedAt, resets)
}
