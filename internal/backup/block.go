package backup

import (
	"encoding/binary"
	"iter"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
)

// fullBlock is the size of counters at which Encode begins another block.
const fullBlock = 1 << 20

// blockHead is the size of the two numbers with which a block begins: its time in Unix nanoseconds, and the size of
// its counters. The counters follow as owner.AppendEntry writes them, and then their rules, each after its length.
const blockHead = 8 + 4

// A Block is some counters as they were at one time. Only their names, rules and states are kept. Refund marks are
// left out, because they could lower counters that another cluster has charged.
type Block struct {
	At      time.Time // by the system's clock
	Entries []owner.Entry
}

// Advance turns the counters into what they are at a later time, and drops those that have expired by then. If now is
// earlier than the block's time, a clock is wrong, and no time counts as having passed.
func (b *Block) Advance(now time.Time) {
	// Every counter has expired by then, and a longer time could overflow.
	const longest = 50 * 365 * 24 * time.Hour
	passed := min(max(now.Sub(b.At), 0), longest)
	to := now.UnixNano()
	living := b.Entries[:0]
	for _, e := range b.Entries {
		if e.Age(to-int64(passed), to) {
			living = append(living, e)
		}
	}
	b.At = now
	b.Entries = living
}

// Encode yields the counters as one or more encoded blocks of bounded size.
func (b *Block) Encode() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := b.Entries; len(rest) > 0; {
			var encoded []byte
			encoded, rest = encodeBlock(b.At, rest)
			if !yield(encoded) {
				return
			}
		}
	}
}

// encodeBlock encodes entries until the block is full, and returns the others.
func encodeBlock(at time.Time, entries []owner.Entry) (encoded []byte, rest []owner.Entry) {
	encoded = make([]byte, blockHead, blockHead+min(64*len(entries), fullBlock))
	var specs []byte
	known := map[algorithm.RuleID]bool{}
	for len(entries) > 0 && len(encoded)+len(specs) < fullBlock {
		e := &entries[0]
		encoded = owner.AppendEntry(encoded, e)
		rule := e.Rule.WithoutNominal()
		if !known[rule.ID()] {
			known[rule.ID()] = true
			specs = appendField(specs, algorithm.EncodeSpec(rule.Spec))
		}
		entries = entries[1:]
	}
	binary.LittleEndian.PutUint64(encoded, uint64(at.UnixNano()))
	binary.LittleEndian.PutUint32(encoded[8:], uint32(len(encoded)-blockHead))
	return append(encoded, specs...), entries
}

// DecodeBlock reads a result of [Block.Encode]. The names of the counters point into encoded. The error is a
// *[FileError].
func DecodeBlock(encoded []byte) (Block, error) {
	if len(encoded) < blockHead {
		return Block{}, damaged("a block of counters is too short")
	}
	block := Block{At: time.Unix(0, int64(binary.LittleEndian.Uint64(encoded)))}
	size := uint64(binary.LittleEndian.Uint32(encoded[8:]))
	content := encoded[blockHead:]
	if size > uint64(len(content)) {
		return Block{}, damaged("a block of counters is too short")
	}
	known, err := decodeRules(content[size:])
	if err != nil {
		return Block{}, err
	}
	for counters := content[:size]; len(counters) > 0; {
		var e owner.Entry
		id, rest, err := owner.CutEntry(counters, &e)
		if err != nil {
			return Block{}, damaged("a counter %v", err)
		}
		e.Rule = known[id]
		if e.Rule == nil {
			return Block{}, damaged("a counter has no rule")
		}
		block.Entries = append(block.Entries, e)
		counters = rest
	}
	return block, nil
}

func decodeRules(specs []byte) (map[algorithm.RuleID]*algorithm.Rule, error) {
	known := map[algorithm.RuleID]*algorithm.Rule{}
	for len(specs) > 0 {
		text, rest, ok := cutField(specs)
		if !ok {
			return nil, damaged("the rule of a counter is cut short")
		}
		rule, err := algorithm.ParseRule(text)
		if err != nil {
			return nil, &FileError{"the backup has a rule that this version cannot read: " + err.Error()}
		}
		known[rule.ID()] = rule
		specs = rest
	}
	return known, nil
}

// appendField appends the length of a field as a uvarint, and then the field.
func appendField[T ~string | ~[]byte](b []byte, field T) []byte {
	b = binary.AppendUvarint(b, uint64(len(field)))
	return append(b, field...)
}

// cutField is the reverse of appendField.
func cutField(b []byte) (field, rest []byte, ok bool) {
	length, size := binary.Uvarint(b)
	if size <= 0 || length > uint64(len(b)-size) {
		return nil, nil, false
	}
	b = b[size:]
	return b[:length], b[length:], true
}
