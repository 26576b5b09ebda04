package owner

// HasRoomFor reports whether the given number of partitions would fit into the table with an eighth of its memory to
// spare, if they were as large as the partitions that it holds. If another owner has less memory, the answer is for that
// owner's table.
func (t *Table) HasRoomFor(partitions int) bool {
	m := &t.memory
	samples, usable := max(m.samples.Load(), 1), m.max
	if r := m.reserve.Load(); r != nil {
		samples = max(samples, int64(r.Owned)/4) // as in afterFailure
		usable -= int64(r.Unusable * float64(m.max))
	}
	needed := m.withRules(m.sampled.Load() * int64(partitions) / samples)
	return needed <= usable-usable/8
}
