package algorithm

import "github.com/ringlimit/ringlimit/limit"

// Used returns how many units count against r in a state that was counted under the rule from. The result
// exceeds the capacity if the limit was lowered, or if a hold cost more than was left.
func (r *Rule) Used(from *Rule, s State, now int64) int64 {
	if !r.sharesUsageWith(from) {
		return 0
	}
	if b, ok := from.compiled().strategy.(*bucket); ok { // Carry would cut the deficit to the capacity
		deficit, _ := b.deficit(&s, now)
		units, rest := b.used(deficit)
		return int64(units + min(rest, 1))
	}
	s = r.Carry(from, s, now)
	switch j := r.compiled().strategy.(type) {
	case *fixedWindow:
		j.advance(&s, now)
		return s.C
	case *slidingCounter:
		return j.limit - j.room(j.countsAt(&s, now))
	case *slidingLog:
		live, _ := j.liveAt(&s, now)
		return live.used
	}
	return 0
}

// WithOverdraft returns a rule under which a region's counter can record as much as a counter of the whole limit
// can. Most parts can do that already, and return r. A part of zero records nothing, and a part of a bucket
// records only twice its own capacity.
func (r *Rule) WithOverdraft() *Rule {
	_, isBucket := r.compiled().strategy.(*bucket)
	if !r.IsPart() || r.compiled().capacity > 0 && (!isBucket || r.Elsewhere.Capacity == 0) {
		return r
	}
	spec := r.Spec
	spec.Elsewhere.Capacity = 0 // the part's rate, with the whole capacity
	if r.compiled().capacity == 0 || ownPart(spec).Limit == 0 {
		spec.Elsewhere = limit.Part{}
	}
	return r.withSpec(spec)
}
