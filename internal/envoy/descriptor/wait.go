package descriptor

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
)

// Forever is the result of [Response.Wait] for a request that can never be allowed.
const Forever time.Duration = math.MaxInt64

// Wait returns how long a denied request must wait at least, or [Forever]. The request needs room in
// all of its ordinary limits, but in only one of its quota groups.
func (r *Response) Wait() time.Duration {
	if r.Banned {
		return cmp.Or(r.BanLeft, Forever)
	}
	var wait time.Duration
	groupWaits := map[int]time.Duration{}
	for i := range r.Statuses {
		s := &r.Statuses[i]
		if s.Quota {
			groupWaits[s.group] = max(groupWaits[s.group], s.wait())
		} else {
			wait = max(wait, s.wait())
		}
	}
	if len(groupWaits) == 0 {
		return wait
	}
	return max(wait, slices.Min(slices.Collect(maps.Values(groupWaits))))
}

// wait returns how long the descriptor must wait for its own limit, or 0 if that is unknown.
func (s *Status) wait() time.Duration {
	switch {
	case !s.Over(), verdicts.WaitsForHolds(s.Reason), s.Reason == limit.Unavailable:
		return 0
	case s.Reason == limit.CostExceedsLimit, s.Verdict.Limit == 0:
		return Forever
	}
	return cmp.Or(s.RetryAfter, s.ResetAfter)
}
