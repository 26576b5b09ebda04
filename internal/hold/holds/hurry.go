package holds

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/hold"
)

// An owner that resumes after a stall knows nothing of what on_failure has allowed meanwhile, and may allow it again
// until the reports arrive. So reports are sent in a hurry at the start of an outage. A longer outage needs no hurry,
// because the next owner gets the tallies when it takes over.
const (
	hurryEvery = 5 * time.Millisecond
	// A node with more reports or holds than this may be overloaded. It keeps its usual pace, as a starved node does.
	mostHurriedBytes = 256 << 10
	mostHurriedHolds = 2048
)

// hurryReports runs until ctx ends.
func (s *Service) hurryReports(ctx context.Context) {
	for {
		select {
		case <-s.cfg.Reports.Filled():
			s.hurry(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// hurry sends reports until all are answered, but no longer than a short stall lasts.
func (s *Service) hurry(ctx context.Context) {
	ticker := time.NewTicker(hurryEvery)
	defer ticker.Stop()
	queue, registry := s.cfg.Reports, s.Requester.registry
	for range int(hold.ShortStall / hurryEvery) {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		isBusy := s.cfg.Driver.Patience() > 0 || queue.Bytes() > mostHurriedBytes || registry.Len() > mostHurriedHolds
		if isBusy || queue.IsEmpty() && registry.Unacknowledged() == 0 {
			return
		}
		now := s.cfg.Now()
		if s.cfg.Router.OwnersAreOverloaded(now) {
			continue // a stall looks like an overload at first
		}
		queue.Send(now)
		s.Requester.Repeat(now)
	}
}
