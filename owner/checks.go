package owner

import "slices"

// A CheckID identifies one forwarded Take. The owner remembers the ids of the checks that it has counted, and sends
// them along with the charges, to the replica and to the next owner. If the owner's answer is late, a copy can then tell that it contains
// the check already, instead of denying the check because of its own charge. The zero value is no id.
type CheckID uint32

// NewCheckID makes an id of a random number. The values 0 and 1 have other meanings on the wire.
func NewCheckID(random uint32) CheckID { return CheckID(max(2, random)) }

// keptChecks is how many ids a partition remembers. An id is needed for about half of a deadline, so that is enough
// for 10,000 checks per second in one partition, or 1,400 if a pause or an overload has extended the deadline.
const keptChecks = 256

// countedChecks has the ids of a partition's latest counted checks. The zero value is empty.
type countedChecks struct {
	ring  *[keptChecks]CheckID // nil until there is an id
	total uint64               // how many ids were ever added
}

func (cc *countedChecks) add(id CheckID) {
	if id == 0 {
		return
	}
	if cc.ring == nil {
		cc.ring = new([keptChecks]CheckID)
	}
	cc.ring[cc.total%keptChecks] = id
	cc.total++
}

func (cc *countedChecks) has(id CheckID) bool {
	return id != 0 && cc.ring != nil && slices.Contains(cc.ring[:], id)
}

// HasCounted reports whether this table knows that an owner has counted a check.
func (t *Table) HasCounted(partition int, id CheckID) bool {
	if !t.has(partition) {
		return false
	}
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.checks.has(id)
}

// ExportChecks returns the ids that a partition has got since an earlier call returned from, as far as it still has
// them. Call it after exporting the counters, so that the ids cover every charge in those counters.
func (t *Table) ExportChecks(partition int, from uint64) (ids []CheckID, next uint64) {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	next = p.checks.total
	count := min(next-from, keptChecks)
	ids = slices.Grow(ids, int(count))
	for i := next - count; i < next; i++ {
		ids = append(ids, p.checks.ring[i%keptChecks])
	}
	return ids, next
}

// ImportChecks adds the ids that another node has exported. Call it before importing the counters.
func (t *Table) ImportChecks(partition int, ids []CheckID) {
	p := &t.partitions[partition]
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		p.checks.add(id)
	}
}
