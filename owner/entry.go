package owner

import (
	"encoding/binary"
	"errors"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
)

// Entry is a counter on its way to another node, or to a disk.
type Entry struct {
	ID    ID              // follows from the name; it does not travel
	Name  counter.Name    // read-only: an exported name shares its memory with other names
	Rule  *algorithm.Rule // that it was counted under
	State algorithm.Shipped
	// Held is how much of what State has as used is lent, and may be spent later. AppendEntry leaves it out.
	Held int64
	// Mark records the counter's refunds. Its times are relative. AppendEntry leaves it and Origin out.
	Mark   algorithm.Mark
	Origin Origin
	// Line is where the counter's usage was counted. With a Branching, it is the line of the latest holder.
	// AppendEntry leaves both out; see AppendLines. A copy under another name must not keep them, because the counter
	// with that name may have the same requests in other lines.
	Line      Line
	Branching *Branching
	// Reports lists the recent fallback reports that State contains. Tallied is how many units on_failure has
	// allowed from the sender's copy that State does not contain. AppendEntry leaves both out.
	Reports []CountedReport
	Tallied int64
}

// Age makes the entry, which was exported at that time, what it would be if it were exported now. It reports
// false if nothing is left of it.
func (e *Entry) Age(exported, now int64) bool {
	state := e.Rule.Receive(e.State, exported)
	mark := e.Mark.Receive(exported)
	total := e.Total(exported, now)
	if e.Rule.FreshAt(state) <= now && mark.Gone(now) && e.Tallied == 0 && !total.Exists() {
		return false
	}
	if e.Branching != nil {
		e.Branching = e.Branching.receive(e.Rule, e.Line, exported).ship(now)
	}
	e.State, e.Mark = e.Rule.Ship(state, now), mark.Shift(-now)
	total.AddTo(&e.State)
	return true
}

// MaxName is how many bytes a counter's name may have, as in a check.
const MaxName = 32 << 10

const ruleIDBytes = 8

// AppendEntry appends the encoding of a counter:
//
//	uvarint  the length of its name, and the name
//	8 bytes  the id of the rule that it was counted under, little-endian
//	         its state; see algorithm.AppendShipped
func AppendEntry(b []byte, e *Entry) []byte {
	b = binary.AppendUvarint(b, uint64(len(e.Name)))
	b = append(b, e.Name...)
	b = binary.LittleEndian.AppendUint64(b, uint64(e.Rule.WithoutNominal().ID()))
	return algorithm.AppendShipped(b, &e.State)
}

var errBadEntry = errors.New("is truncated, too long or malformed")

// CutEntry decodes the name and the state of the counter at the beginning of b, and returns
// the id of its rule and what follows. The name stays in b. The state is as it came, and the
// rule's Receive makes the best of it.
func CutEntry(b []byte, e *Entry) (rule algorithm.RuleID, rest []byte, err error) {
	n, used := binary.Uvarint(b)
	if used <= 0 || n == 0 || n > MaxName || n > uint64(len(b)-used) {
		return 0, nil, errBadEntry
	}
	e.Name, b = b[used:used+int(n):used+int(n)], b[used+int(n):]
	if len(b) < ruleIDBytes {
		return 0, nil, errBadEntry
	}
	rest, err = algorithm.CutShipped(b[ruleIDBytes:], &e.State)
	return algorithm.RuleID(binary.LittleEndian.Uint64(b)), rest, err
}
