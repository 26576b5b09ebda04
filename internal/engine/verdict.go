package engine

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
)

// FillMissing sets limits[i] to the verdict of winners[i]. The answers are the verdicts of the calls that
// AppendCalls made for these winners. They may be stored at the end of limits.
func FillMissing(limits []limit.Verdict, winners []match.Winner, answers []limit.Verdict) {
	for i := range winners {
		if winners[i].Missing != "" {
			limits[i] = missingVerdict(&winners[i])
			continue
		}
		limits[i] = answers[0]
		answers = answers[1:]
	}
}

// missingVerdict is the verdict of a limit that counts by a value which the request lacks.
func missingVerdict(w *match.Winner) limit.Verdict {
	return limit.Verdict{Rule: w.Rule.Public(), Reason: limit.MissingDimension, Limit: w.Rule.Capacity()}
}

// isSimple reports whether a request has one limit, whose verdict is the verdict of the request.
func isSimple(winners []match.Winner) bool { return len(winners) == 1 && !winners[0].Rule.Shadow }

// needsOneCall reports whether a single call to a single counter decides a request.
func needsOneCall(winners []match.Winner) bool {
	return isSimple(winners) && winners[0].Missing == "" && winners[0].Rule.Block() == nil
}

// hasSeveralNames reports whether a rule counts the client under more than one name.
func hasSeveralNames(winners []match.Winner) bool {
	return slices.ContainsFunc(winners, func(w match.Winner) bool { return w.Hashed })
}

// Combine returns the verdict of a request, given the verdict of each of its limits. It changes limits,
// and the result may refer to them; see [limit.Verdict.Limits].
func Combine(limits []limit.Verdict, winners []match.Winner) limit.Verdict {
	switch {
	case len(winners) == 0:
		return limit.Verdict{Allowed: true}
	case isSimple(winners):
		return limits[0]
	case !hasSeveralNames(winners):
		return limit.Combine(limits)
	}
	merged := tightestPerRule(limits)
	if len(merged) == 1 && !merged[0].Rule.Shadow {
		return merged[0]
	}
	return limit.Combine(merged)
}

// tightestPerRule keeps one verdict for each rule: the verdict of the counter that has the least left.
func tightestPerRule(limits []limit.Verdict) []limit.Verdict {
	kept := limits[:0]
	for _, v := range limits {
		k := slices.IndexFunc(kept, func(other limit.Verdict) bool { return other.Rule == v.Rule })
		if k < 0 {
			kept = append(kept, v)
		} else if isTighter(&v, &kept[k]) {
			kept[k] = v
		}
	}
	return kept
}

// tightestName returns the verdict of winners[i], or a tighter one of the same limit under a former name.
func tightestName(winners []match.Winner, limits []limit.Verdict, i int) *limit.Verdict {
	v := &limits[i]
	for k := i + 1; k < len(winners); k++ {
		if winners[k].Former && winners[k].Rule == winners[i].Rule && isTighter(&limits[k], v) {
			v = &limits[k]
		}
	}
	return v
}

// isTighter reports whether v leaves the client less than w, a verdict of the same rule.
func isTighter(v, w *limit.Verdict) bool {
	switch {
	case v.Allowed != w.Allowed:
		return w.Allowed
	case v.Allowed && v.Remaining != w.Remaining:
		return v.Remaining < w.Remaining
	case v.RetryAfter != w.RetryAfter:
		return v.RetryAfter > w.RetryAfter
	}
	return max(v.Delay, v.ResetAfter) > max(w.Delay, w.ResetAfter)
}
