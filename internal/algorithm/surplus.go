package algorithm

// When a bucket shrinks, more may be used than the new bucket can lack. That surplus must not make the client wait. But two
// releases may use both sizes side by side, and a client would get a new burst whenever the larger size returned. So the
// state remembers the surplus, as a negative State.C, until the bucket is full again.

// surplus returns how many used units did not fit when the bucket shrank.
func surplus(s *State, now int64) int64 {
	if s.C >= 0 || s.A <= now {
		return 0
	}
	return -s.C
}

// stampOf returns State.C for a bucket that changes now.
func stampOf(surplus, now int64) int64 {
	if surplus > 0 {
		return -surplus
	}
	return now
}

// returningSurplus returns how much of the surplus counts as used again when b replaces old.
func (b *bucket) returningSurplus(old *bucket, s *State, now int64) int64 {
	return clamp(b.capacity-old.capacity, 0, surplus(s, now))
}

// CarryCopy is like [Rule.Carry] for a copy that is about to be merged. It leaves out a bucket's surplus, so that the
// order of merges does not matter. A copy under the larger bucket has that usage anyway.
func (r *Rule) CarryCopy(from *Rule, s State, now int64) State {
	_, isBucket := from.compiled().strategy.(*bucket)
	if isBucket && r.ID() != from.ID() {
		s.C = max(0, s.C)
	}
	return r.Carry(from, s, now)
}
