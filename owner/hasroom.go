package owner

// HasRoomFor reports whether so many partitions would fit into the table with an eighth of its memory to spare, if they
// were as large as the partitions that it holds. If another owner has less memory, the answer is for that owner's table.
func (t *Table) HasRoomFor(partitions int) bool {
	m := &t.memory
	needed := m.sampled.Load() * int64(partitions) / max(m.samples.Load(), 1)
	usable := m.max
	if r := m.reserve.Load(); r != nil {
		usable -= int64(r.Unusable * float64(m.max))
	}
	return needed <= usable-usable/8
}
