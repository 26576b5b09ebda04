package transferrpc

import (
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// A check that waits for its replica causes a Replicate and a ReplicateReply. The generated code would allocate forty
// times for them, and add 16 to 21% to the CPU time of such a check on three nodes. So the plain ones are written and
// read by hand. They are ordinary protobuf, and either side may use the generated code instead.
//
// A Replicate is plain if it has nothing but checks, and the states of counters whose rules the stream has carried.
// A ReplicateReply is plain if it refuses nothing.

// The fields of plain messages; see peer.proto.
const (
	// of TransferMessage
	replicateField protowire.Number = 7
	replyField     protowire.Number = 8

	// of Replicate; ReplicateReply has the first three too
	partitionsField protowire.Number = 1
	streamsField    protowire.Number = 2
	numbersField    protowire.Number = 3
	chunksField     protowire.Number = 4
	atField         protowire.Number = 5

	// of Chunks
	countersField protowire.Number = 1
	lengthsField  protowire.Number = 2
	marksField    protowire.Number = 9
	checksField   protowire.Number = 11
	countsField   protowire.Number = 12
	linesField    protowire.Number = 13
)

// appendPlain appends the encoding of m, if m is plain on the encoder's stream.
func appendPlain(b []byte, m transfer.Message, e *encoder) (_ []byte, plain bool) {
	switch m := m.(type) {
	case *transfer.Replicate:
		if arePlain(m.Batches, e) {
			return appendReplicate(b, m), true
		}
	case *transfer.ReplicateReply:
		if !slices.ContainsFunc(m.Confirmations, func(r transfer.Confirmation) bool { return r.Refused }) {
			return appendReply(b, m), true
		}
	}
	return b, false
}

func arePlain(batches []transfer.Batch, e *encoder) bool {
	for i := range batches {
		k := &batches[i].Chunk
		inSnapshot := batches[i].Completes || k.More || k.Next != 0 || k.Counters != 0 || k.Names != 0
		if inSnapshot || len(k.Holds) > 0 {
			return false
		}
		for j := range k.Entries {
			if entry := &k.Entries[j]; !hasOnlyState(entry) || !e.hasCarried(entry.Rule) {
				return false
			}
		}
	}
	return true
}

// hasOnlyState reports whether owner.AppendEntry and owner.AppendLines encode all that has to travel of an entry.
func hasOnlyState(e *owner.Entry) bool {
	return e.Held == 0 && e.Mark.Returned == 0 && e.Origin != owner.Firsthand && len(e.Reports) == 0 && e.Tallied == 0
}

func appendReplicate(b []byte, m *transfer.Replicate) []byte {
	start := len(b)
	b = appendVarints(b, partitionsField, m.Batches, func(c *transfer.Batch) uint64 { return uint64(c.Partition) })
	b = appendVarints(b, streamsField, m.Batches, func(c *transfer.Batch) uint64 { return c.Stream })
	b = appendFixed(b, numbersField, m.Batches, func(c *transfer.Batch) uint64 { return c.Number })
	b = appendChunks(b, m.Batches)
	b = protowire.AppendTag(b, atField, protowire.Fixed64Type)
	b = protowire.AppendFixed64(b, uint64(m.At))
	return enclose(b, start, replicateField)
}

func appendChunks(b []byte, batches []transfer.Batch) []byte {
	start := len(b)
	for i := range batches {
		for _, entry := range batches[i].Chunk.Entries {
			entry.Rule = entry.Rule.WithoutNominal()
			b = owner.AppendEntry(b, &entry)
		}
	}
	b = enclose(b, start, countersField)
	b = appendVarints(b, lengthsField, batches, func(c *transfer.Batch) uint64 { return uint64(len(c.Chunk.Entries)) })
	b = enclose(b, len(b), marksField) // empty, but present; see marksOf
	b = appendChecks(b, batches)
	b = appendLines(b, batches)
	return enclose(b, start, chunksField)
}

func appendLines(b []byte, batches []transfer.Batch) []byte {
	start := len(b)
	for i := range batches {
		for j := range batches[i].Chunk.Entries {
			b = owner.AppendLines(b, &batches[i].Chunk.Entries[j])
		}
	}
	if !owner.HasLines(b[start:]) {
		return b[:start]
	}
	return enclose(b, start, linesField)
}

// appendChecks appends nothing if no batch has checks.
func appendChecks(b []byte, batches []transfer.Batch) []byte {
	start := len(b)
	for i := range batches {
		for _, id := range batches[i].Chunk.Checks {
			b = protowire.AppendFixed32(b, uint32(id))
		}
	}
	if len(b) == start {
		return b
	}
	b = enclose(b, start, checksField)
	return appendVarints(b, countsField, batches, func(c *transfer.Batch) uint64 { return uint64(len(c.Chunk.Checks)) })
}

func appendReply(b []byte, m *transfer.ReplicateReply) []byte {
	start := len(b)
	b = appendVarints(b, partitionsField, m.Confirmations, func(r *transfer.Confirmation) uint64 { return uint64(r.Partition) })
	b = appendVarints(b, streamsField, m.Confirmations, func(r *transfer.Confirmation) uint64 { return r.Stream })
	b = appendFixed(b, numbersField, m.Confirmations, func(r *transfer.Confirmation) uint64 { return r.Number })
	return enclose(b, start, replyField)
}

// appendVarints appends a packed field with one value for each item.
func appendVarints[T any](b []byte, field protowire.Number, items []T, value func(*T) uint64) []byte {
	start := len(b)
	for i := range items {
		b = protowire.AppendVarint(b, value(&items[i]))
	}
	return enclose(b, start, field)
}

// appendFixed is like appendVarints for a field of type fixed64.
func appendFixed[T any](b []byte, field protowire.Number, items []T, value func(*T) uint64) []byte {
	start := len(b)
	for i := range items {
		b = protowire.AppendFixed64(b, value(&items[i]))
	}
	return enclose(b, start, field)
}

// enclose turns b[start:] into a field, by putting its tag and length in front.
func enclose(b []byte, start int, field protowire.Number) []byte {
	var room [2 * binary.MaxVarintLen64]byte
	head := protowire.AppendTag(room[:0], field, protowire.BytesType)
	head = protowire.AppendVarint(head, uint64(len(b)-start))
	return slices.Insert(b, start, head...)
}
