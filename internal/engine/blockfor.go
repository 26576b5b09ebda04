package engine

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// HasBlocks reports whether any of the limits has block_for.
func HasBlocks(winners []match.Winner) bool {
	for i := range winners {
		if winners[i].Rule.Block() != nil {
			return true
		}
	}
	return false
}

// Blocker decides a request whose limits have block_for; see [algorithm.Rule.Block].
type Blocker struct {
	// DecideAll answers calls, like the method of Counters.
	DecideAll func(calls []owner.Call, verdicts []limit.Verdict) error
	// Ask writes the verdicts of the limits' own counters. If refused is set, it charges nothing.
	Ask func(winners []match.Winner, refused bool, limits []limit.Verdict) error
}

// blocks has the verdict of each rule that has blocked the client. A rule has several counters if the
// client has several names, and a block under one name applies to all of them.
type blocks map[*algorithm.Rule]limit.Verdict

// Decide writes the verdict of each winner to limits. The mode is Take or Peek. It first looks at the
// blocks, then asks the limits, and finally starts a block for each denial.
func (b Blocker) Decide(winners []match.Winner, mode algorithm.Mode, limits []limit.Verdict) error {
	blocked, err := b.askBlocks(winners, algorithm.Peek)
	if err != nil {
		return err
	}
	refused := false
	for rule := range blocked {
		refused = refused || !rule.Shadow
	}
	// A blocked limit is asked too, because its quota may return later than the block ends. The exception is
	// a shadow limit of a request that goes on, which would be charged.
	skips := func(w match.Winner) bool { return !refused && blocked.has(w.Rule) }
	asked := slices.DeleteFunc(slices.Clone(winners), skips)
	answers := make([]limit.Verdict, len(asked))
	if err := b.Ask(asked, refused, answers); err != nil {
		return err
	}
	for i, w := range winners {
		if skips(w) {
			limits[i] = blocked[w.Rule]
			continue
		}
		limits[i] = blocked.apply(w.Rule, answers[0])
		answers = answers[1:]
	}
	if mode == algorithm.Take && !refused {
		b.start(winners, limits)
	}
	return nil
}

func (b blocks) has(rule *algorithm.Rule) bool {
	_, found := b[rule]
	return found
}

// apply returns the verdict of a rule whose counter has answered with quota.
func (b blocks) apply(rule *algorithm.Rule, quota limit.Verdict) limit.Verdict {
	denial, found := b[rule]
	if !found {
		return quota
	}
	if denial.Reason != limit.Blocked {
		return denial
	}
	return blockedVerdict(denial, quota)
}

// blockedVerdict combines the denial of a block with the verdict of the rule's counter. A blocked client has to wait
// for both the end of the block and the quota. If it came back sooner, it would start another block.
func blockedVerdict(denial, quota limit.Verdict) limit.Verdict {
	denial.RetryAfter = max(denial.RetryAfter, quota.RetryAfter)
	denial.ResetAfter = max(denial.RetryAfter, quota.ResetAfter)
	if quota.Reason == limit.CostExceedsLimit { // waiting does not help
		denial.Reason = quota.Reason
		denial.RetryAfter = 0
	}
	return denial
}

// askBlocks looks at the blocks of the winners, or starts them if the mode is Take.
func (b Blocker) askBlocks(winners []match.Winner, mode algorithm.Mode) (blocks, error) {
	var calls []owner.Call
	var ruleOf []*algorithm.Rule
	for i := range winners {
		if block, ok := winners[i].Block(); ok {
			calls = append(calls, owner.Call{Charge: algorithm.Charge{Counter: block.Counter, Rule: block.Rule, Cost: 1, Mode: mode}})
			ruleOf = append(ruleOf, winners[i].Rule)
		}
	}
	if len(calls) == 0 {
		return nil, nil
	}
	decisions := make([]limit.Verdict, len(calls))
	if err := b.DecideAll(calls, decisions); err != nil {
		return nil, err
	}
	blocked := blocks{}
	for i, rule := range ruleOf {
		v := &decisions[i]
		denial := limit.Verdict{Rule: rule.Public(), Reason: limit.Blocked, Source: v.Source, Limit: rule.Capacity()}
		switch {
		case v.Allowed && mode == algorithm.Take && verdicts.ByOwner(v.Source):
			denial.RetryAfter = rule.Block().Window
		case !v.Allowed && v.Reason == limit.NoReason:
			denial.RetryAfter = v.RetryAfter
		case v.Reason == limit.Unavailable && mode == algorithm.Peek && rule.OnFailure == limit.FailDeny:
			denial.Reason = limit.Unavailable
		default:
			continue // with on_failure: local, only a block that this node knows of applies
		}
		denial.ResetAfter = denial.RetryAfter
		if denial.RetryAfter >= blocked[rule].RetryAfter {
			blocked[rule] = denial
		}
	}
	return blocked, nil
}

// start blocks the client by each rule that has denied the request, and changes those verdicts to say so.
// If a block's owner does not answer, the denial stays as it is, and the next denial tries again.
func (b Blocker) start(winners []match.Winner, limits []limit.Verdict) {
	var denying []*algorithm.Rule
	for i := range winners {
		if w := &winners[i]; w.Rule.Block() != nil && b.isOverLimit(w, &limits[i]) {
			denying = append(denying, w.Rule)
		}
	}
	if denying == nil {
		return
	}
	starting := slices.DeleteFunc(slices.Clone(winners), func(w match.Winner) bool { return !slices.Contains(denying, w.Rule) })
	blocked, _ := b.askBlocks(starting, algorithm.Take)
	for i := range winners {
		limits[i] = blocked.apply(winners[i].Rule, limits[i])
	}
}

// isOverLimit reports whether the owner has denied the request because the quota is used up. A cached
// denial may be older than a reset, so the owner is asked whether it still holds.
func (b Blocker) isOverLimit(w *match.Winner, v *limit.Verdict) bool {
	if v.Allowed || v.Reason != limit.NoReason || v.Source == limit.SourceFallback {
		return false
	}
	if v.Source != limit.SourceDenyCache {
		return true
	}
	cost := min(v.Remaining+1, w.Rule.Capacity())
	calls := []owner.Call{{Charge: algorithm.Charge{Counter: w.Counter, Rule: w.Rule, Cost: cost, Mode: algorithm.Peek}}}
	current := make([]limit.Verdict, 1)
	err := b.DecideAll(calls, current)
	return err == nil && verdicts.ByOwner(current[0].Source) && !current[0].Allowed && current[0].Reason == limit.NoReason
}

// askWithBlocks is askCounters for a request whose limits have block_for.
func (e *Engine) askWithBlocks(ctx context.Context, s *scratch, limits []limit.Verdict) error {
	blockCtx := ctx
	return Blocker{
		DecideAll: func(calls []owner.Call, verdicts []limit.Verdict) error {
			for i := range calls {
				calls[i].LocalOnly = s.terms.LocalOnly
			}
			return e.cfg.Counters.DecideAll(blockCtx, calls, verdicts)
		},
		Ask: func(winners []match.Winner, refused bool, limits []limit.Verdict) error {
			blockCtx = context.WithoutCancel(ctx) // a client must not escape its block by hanging up
			terms := s.terms
			terms.Refused = terms.Refused || refused
			return e.askCounters(ctx, s, winners, &terms, limits)
		},
	}.Decide(s.matches.Winners, s.terms.Mode, limits)
}

// obeysBlocks reports whether blocks apply. They do not apply to a refund, or to a request that is running
// already.
func (t *Terms) obeysBlocks() bool {
	return t.Mode != algorithm.Refund && (t.Reservation == nil || !t.Reservation.Resume)
}
