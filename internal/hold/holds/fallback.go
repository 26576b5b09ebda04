package holds

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/forward/fallback/reports"
	"github.com/ringlimit/ringlimit/owner"
)

// ForgetReports drops the fallback reports of counters that were reset, and has this node ignore such reports
// from other nodes.
func (s *Service) ForgetReports(ids []owner.ID) {
	now := s.cfg.Now()
	for _, id := range ids {
		s.cfg.Table.NoteReset(now, id)
		s.cfg.Reports.Forget(id)
		for _, h := range s.cfg.Requesters.all() {
			h.registry.DropCharges(id, s.cfg.Partition(id.Hi))
		}
	}
}

// flushTime is how long a leaving node goes on sending reports in small batches.
const flushTime = 300 * time.Millisecond

// flushReports gives the owners a moment to take the waiting reports, and longer to answer late checks. It enters the
// rest into the registry, which hands them off together with the holds.
func (s *Service) flushReports(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reports.MaxDoubtAtStop)
	defer cancel()
	sending, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()
	mustWait := func() bool {
		return s.cfg.Reports.HasDoubts() || !s.cfg.Reports.IsEmpty() && sending.Err() == nil
	}
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for mustWait() && s.cfg.Driver.HasOwner() && ctx.Err() == nil {
		s.cfg.Reports.Send(s.cfg.Now())
		<-ticker.C
	}
	s.cfg.Reports.Flush(s.cfg.Now())
}

// warnOfDroppedReports logs at most once a minute that the queue of reports is full.
func (s *Service) warnOfDroppedReports(now int64) {
	dropped := s.cfg.Reports.Dropped()
	if dropped == s.dropped || now < s.nextDropWarning {
		return
	}
	s.cfg.Logger.Warn("too many fallback reports wait for their owners; some requests that on_failure allowed will not be counted", "cost", dropped-s.dropped)
	s.dropped = dropped
	s.nextDropWarning = now + int64(time.Minute)
}
