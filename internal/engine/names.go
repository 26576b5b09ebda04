package engine

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// nameUnknown reports whether the client is counted under a hash that cannot be computed yet.
func (e *Engine) nameUnknown(req *limit.Request) bool {
	return e.cfg.Namer != nil && req.Secret && !e.cfg.NamerReady()
}

// levelBuckets drains a client's bucket under its new name down to the level of the bucket under its old
// name. The new bucket started full. Windows forget such a difference, but buckets forget it only when both
// are full, and the buckets of a busy client never are. The client would get a second burst once the old
// name is no longer counted.
//
// The old name is the plain key with names: both, the hash that the client had in a former cluster, or the
// name from before a rule got its `counter`.
func (e *Engine) levelBuckets(ctx context.Context, localOnly bool, winners []match.Winner, limits []limit.Verdict) {
	for i := range limits {
		rule := algorithm.RuleOf(limits[i].Rule)
		isBucket := rule.Algorithm == limit.TokenBucket || rule.Algorithm == limit.LeakyBucket
		if !isBucket || rule.Scope == limit.ScopeGlobal { // a region sees only its part of the bucket
			continue
		}
		switch {
		case winners[i].Former:
			for k := range limits {
				if !winners[k].Former && algorithm.RuleOf(limits[k].Rule) == rule && isEmptiestFormer(winners, limits, i) {
					e.levelBucket(ctx, localOnly, &winners[k], &limits[k], &limits[i])
				}
			}
		case winners[i].Hashed:
			plain := slices.IndexFunc(limits, func(v limit.Verdict) bool { return algorithm.RuleOf(v.Rule) == rule })
			e.levelBucket(ctx, localOnly, &winners[i], &limits[i], &limits[plain])
		}
	}
}

// isEmptiestFormer reports whether winners[i] is the first of its rule's former names with the least left. Leveling a
// bucket with each of them would take too much for a moment.
func isEmptiestFormer(winners []match.Winner, limits []limit.Verdict, i int) bool {
	for k := range limits {
		if !winners[k].Former || limits[k].Rule != limits[i].Rule || !isFromOwner(&limits[k]) || limits[k].Reason == limit.Blocked {
			continue
		}
		left, own := uncharged(&limits[k]), uncharged(&limits[i])
		if left < own || left == own && k < i {
			return false
		}
	}
	return true
}

// levelBucket takes from the counter of w, whose verdict is current, what it has left beyond old. Other
// requests may do the same concurrently, so it refunds what turns out to be too much. If the owner does not
// answer, the next request tries again.
func (e *Engine) levelBucket(ctx context.Context, localOnly bool, w *match.Winner, current, old *limit.Verdict) {
	excess := uncharged(current) - uncharged(old)
	if excess <= 0 || old.Reason == limit.Blocked || !isFromOwner(current) || !isFromOwner(old) {
		return
	}
	rule := *w.Rule
	rule.OnFailure = limit.FailDeny // the fallback must not be charged in the owner's place
	charge := func(mode algorithm.Mode, cost int64) (v limit.Verdict) {
		call := owner.Call{Charge: algorithm.Charge{Counter: w.Counter, Rule: &rule, Cost: cost, Mode: mode}, LocalOnly: localOnly}
		_ = e.cfg.Counters.Decide(ctx, &call, &v)
		return v
	}
	v := charge(algorithm.Take, excess)
	if v.Allowed && uncharged(&v) < uncharged(old) {
		charge(algorithm.Refund, min(excess, uncharged(old)-uncharged(&v)))
	}
}

// uncharged returns what a bucket has left without its holds, whose units may yet come back.
func uncharged(v *limit.Verdict) int64 { return v.Remaining + v.InUse }

// isFromOwner reports whether v is current. A verdict from a lease may be a tick old.
func isFromOwner(v *limit.Verdict) bool {
	return v.Source == limit.SourceOwner || v.Source == limit.SourceForwarded
}
