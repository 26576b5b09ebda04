package transfer

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"

	"github.com/ringlimit/ringlimit/membership"
)

// Dead is the state of a member that gossip has given up. No member says it of
// itself. It is the worst of the states of package membership.
const Dead = membership.Draining + 1

// Record is what is known of a member.
type Record struct {
	ID    membership.NodeID
	Boot  membership.BootID
	Seq   uint64 // raised by the member whenever it says something new of itself
	State membership.State
	Owner bool // false: never owns a partition
	// Age is how many nanoseconds ago a dead member died, by the sender's
	// reckoning, so that all forget it together. It makes no record newer.
	Age int64
	// Stopped says that the member is not merely silent. It has announced its exit, or it is dead and has refused
	// a connection, or an operator has declared it gone. Like Age, it makes no record newer.
	Stopped bool
	// FenceZone is the zone of a dead member whose fence needed an answer from another zone. A node that
	// starts later learns from it that only one zone is silent. It makes no record newer either.
	FenceZone string
	// Repaired says that all other members have repaired the loss of this dead member, so it no longer counts
	// toward the split wait. It makes no record newer.
	Repaired bool
	// YoungFor is how many nanoseconds of the member's first minute as an owner are left. It is 0 if the minute is
	// over, or if the sender does not know. It makes no record newer.
	YoungFor int64
}

// newer orders records of one node: the later run, then the later record of that run, then
// the worse state, so that a death is believed until the member refutes it.
func (r Record) newer(than Record) bool {
	return cmp.Or(cmp.Compare(r.Boot, than.Boot), cmp.Compare(r.Seq, than.Seq), cmp.Compare(r.State, than.State)) > 0
}

// sum is equal for equal records, apart from the fields that make no record newer.
// The long dead are not in it: a node that does
// not know them does not record them either, and would be told for minutes. Nodes that
// reckon it in different ways tell each other all records.
func sum(records []Record) uint64 {
	h := fnv.New64a()
	var b []byte
	for i := range records {
		r := &records[i]
		if r.State == Dead && r.Age >= acceptDeadFor {
			continue
		}
		b = binary.AppendUvarint(b[:0], uint64(len(r.ID)))
		b = append(b, r.ID...)
		b = binary.AppendUvarint(b, uint64(r.Boot))
		b = binary.AppendUvarint(b, r.Seq)
		b = append(b, byte(r.State), ownerByte(r.Owner))
		h.Write(b)
	}
	return h.Sum64()
}

func ownerByte(owner bool) byte {
	if owner {
		return 1
	}
	return 0
}

func (r Record) owns() bool { return r.State == membership.Serving && r.Owner }
