package engine

import (
	"time"

	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// An outlook is what the owners have said about a group.
type outlook struct {
	limits    []limit.Verdict  // of each member; the Rule is nil if the member was not asked
	standings []owner.Standing // of each member, at the latest peek

	lacksClaims  bool // a counter was not looked at, or a take may have ended its claim
	isDenied     bool
	isHopeless   bool          // waiting cannot help
	awaitsOthers bool          // a member waits for running requests or earlier waiters, and its owner can say when they are done
	awaitsSlot   bool          // that owner has no estimate of the wait
	needsPolling bool          // a member has to wait, and nobody will say for how long
	wait         time.Duration // the longest wait that a member expects
	least        time.Duration // the call certainly cannot start sooner
}

func (o *outlook) isReady() bool { return !o.isDenied }

// add takes an answer for one member into account: that of its counter, its pause or its block. The member's verdict
// is the denial with the longest wait.
func (o *outlook) add(i int, m *member, v limit.Verdict, standing owner.Standing) {
	m.show(&v)
	own := &o.limits[i]
	if own.Rule == nil || own.Allowed || !m.canNeverPass(own) && v.RetryAfter > own.RetryAfter {
		*own = v
	}
	if v.Allowed || m.Rule.Shadow {
		return
	}
	o.isDenied = true
	o.least = max(o.least, v.RetryAfter)
	o.wait = max(o.wait, v.RetryAfter, standing.Wait)
	switch {
	case m.canNeverPass(&v):
		o.isHopeless = true
	case verdicts.HasWait(&v):
	case v.Reason == limit.InUse && (standing.Claims > 0 || o.lacksClaims):
		o.awaitsOthers = true
		o.awaitsSlot = o.awaitsSlot || standing.Wait == 0
	default:
		o.needsPolling = true
	}
}

// canNeverPass reports whether a denial is final. A cost that is only too large for this node's share can wait for the owner.
func (m *member) canNeverPass(v *limit.Verdict) bool {
	if v.Reason == limit.CostExceedsLimit {
		return v.Source != limit.SourceFallback || m.take.Cost > m.Rule.Capacity()
	}
	return v.Reason == limit.TurnTooLate
}
