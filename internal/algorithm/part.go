package algorithm

import "github.com/ringlimit/ringlimit/limit"

// PartOf returns the part of a region that has the given weight out of total. The argument before is
// the combined weight of the regions that precede it. Both ends of a part are rounded down, so the
// parts add up to exactly the rule's limit.
func (r *Rule) PartOf(before, weight, total int64) limit.Part {
	capacity := capacityOf(r.Spec)
	if capacity == 0 {
		return limit.Part{}
	}
	// The smaller of the two is cut first: rate without capacity, or the reverse, would be of no use to anybody.
	units := min(r.Limit, capacity)
	from, to := scaled(units, before, total), scaled(units, before+weight, total)
	return limit.Part{Limit: scaled(r.Limit, to, units) - scaled(r.Limit, from, units), Capacity: scaled(capacity, to, units) - scaled(capacity, from, units)}
}

// scaled returns n·part/whole, rounded down.
func scaled(n, part, whole int64) int64 {
	q, _ := mulDiv(uint64(n), uint64(part), uint64(whole))
	return int64(q)
}

// WithPart returns the rule that a region enforces if own is its part of the global rule r.
func (r *Rule) WithPart(own limit.Part) *Rule {
	spec := r.Spec
	spec.Elsewhere = limit.Part{Limit: r.Limit - own.Limit, Capacity: capacityOf(spec) - own.Capacity}
	part := r.withSpec(spec)
	part.compiled().whole = r
	return part
}

// Whole returns the global rule from which [Rule.WithPart] derived r, or r itself if r was not
// derived.
func (r *Rule) Whole() *Rule {
	if r.compiled().whole != nil {
		return r.compiled().whole
	}
	return r
}

// WholeID returns the ID of the undivided rule. Regions use it to refer to the rule.
func (r *Rule) WholeID() RuleID { return r.compiled().wholeID }

// IsPart reports whether other regions have a part of the rule.
func (r *Rule) IsPart() bool { return r.compiled().id != r.compiled().wholeID }

// LargestCost returns the largest cost that a global rule can allow in this region: the region's own
// part, plus the half of their parts that other regions lend.
func (r *Rule) LargestCost() int64 { return r.compiled().capacity + (r.Elsewhere.Capacity+1)/2 }

// ownPart returns the plain Spec that counts what other regions do not have.
func ownPart(s limit.Spec) limit.Spec {
	capacity, whole := capacityOf(s)-s.Elsewhere.Capacity, s.Elsewhere == limit.Part{}
	s.Limit -= s.Elsewhere.Limit
	if s.Scope, s.Elsewhere = limit.ScopeRegion, (limit.Part{}); whole {
		return s
	}
	switch s.Algorithm {
	case limit.TokenBucket:
		s.Burst = capacity
	case limit.LeakyBucket:
		s.Burst = capacity - 1 // the request that is served is not in the queue
	}
	if capacity == 0 || s.Limit == 0 || !refillsInTime(s) {
		s.Limit, s.Burst = 0, 0
	}
	return s
}

func checkScope(s limit.Spec) *limit.SpecError {
	switch e := s.Elsewhere; {
	case s.Scope > limit.ScopeGlobal:
		return &limit.SpecError{Field: "scope", Problem: "is unknown; use region or global"}
	case s.Scope == limit.ScopeGlobal && s.Algorithm == limit.LeakyBucket && !s.Police:
		return &limit.SpecError{Field: "scope", Problem: "is global, but regions cannot share the queue of a leaky_bucket; add delay: false, or use token_bucket"}
	case s.Scope != limit.ScopeGlobal && e != limit.Part{}, e.Limit < 0, e.Limit > s.Limit, e.Capacity < 0, e.Capacity > capacityOf(s):
		return &limit.SpecError{Field: "scope", Problem: "has a regional share that is not valid for the limit"}
	}
	return nil
}

// CountsSince returns the time before which charges no longer affect the counter.
func (r *Rule) CountsSince(now int64) int64 {
	switch j := r.compiled().strategy.(type) {
	case *fixedWindow:
		if !j.unaligned {
			start, _ := j.windowAt(now)
			return start
		}
	case *slidingCounter:
		return now - 2*j.window
	}
	return now - int64(r.Cycle())
}
