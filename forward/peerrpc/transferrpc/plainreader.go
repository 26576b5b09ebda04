package transferrpc

import (
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// maxPlainItems bounds the batches, confirmations and counters of a message that a plainReader reads, and so the memory
// that it keeps.
const maxPlainItems = 512

// maxPlainChecks is the same for the ids of checks.
const maxPlainChecks = 8 * maxPlainItems

// A plainReader reads the messages that appendPlain writes, into memory that it uses again. It accepts only
// that layout. Everything else is left to the decoder, which also says what is wrong with a message.
type plainReader struct {
	replicate transfer.Replicate
	entries   []owner.Entry // of all its batches
	checks    []owner.CheckID
	reply     transfer.ReplicateReply
}

// read returns the message in b, or nil if b is not a valid plain message.
func (r *plainReader) read(b []byte, d *decoder) transfer.Message {
	if in := (cursor{rest: b}); in.enter(replicateField) && r.readReplicate(&in, d) {
		return &r.replicate
	}
	if in := (cursor{rest: b}); in.enter(replyField) && r.readConfirmations(&in, d) && in.done() {
		return &r.reply
	}
	return nil
}

// readConfirmations reads the columns that both kinds of messages begin with.
func (r *plainReader) readConfirmations(in *cursor, d *decoder) bool {
	partitions := in.field(partitionsField)
	streams := in.field(streamsField)
	numbers := in.field(numbersField)
	r.reply.Confirmations = r.reply.Confirmations[:0]
	for len(numbers.rest) > 0 {
		p := partitions.varint()
		if p >= uint64(d.known.Partitions) || len(r.reply.Confirmations) == maxPlainItems {
			return false
		}
		r.reply.Confirmations = append(r.reply.Confirmations, transfer.Confirmation{Partition: int(p), Stream: streams.varint(), Number: numbers.fixed()})
	}
	return partitions.done() && streams.done() && numbers.done()
}

func (r *plainReader) readReplicate(in *cursor, d *decoder) bool {
	if !r.readConfirmations(in, d) {
		return false
	}
	chunks := in.field(chunksField)
	in.tag(atField, protowire.Fixed64Type)
	r.replicate.At = int64(in.fixed())
	counters := chunks.field(countersField)
	lengths := chunks.field(lengthsField)
	marks := chunks.field(marksField)
	if !in.done() || !marks.done() || !r.readBatches(counters.rest, &lengths, d) {
		return false
	}
	if chunks.startsWith(checksField) && !r.readChecks(&chunks) {
		return false
	}
	return chunks.done() || r.readLines(&chunks)
}

// readLines reads the rest of the chunks.
func (r *plainReader) readLines(chunks *cursor) bool {
	lines := chunks.field(linesField).rest
	for i := range r.replicate.Batches {
		entries := r.replicate.Batches[i].Chunk.Entries
		if len(lines) == 0 && len(entries) > 0 {
			return false
		}
		var err error
		lines, err = owner.ReadLines(lines, entries)
		if err != nil {
			return false
		}
	}
	return chunks.done() && len(lines) == 0
}

// readChecks gives each batch its checks.
func (r *plainReader) readChecks(chunks *cursor) bool {
	const idBytes = 4
	ids := chunks.field(checksField).rest
	counts := chunks.field(countsField)
	if len(ids)%idBytes != 0 || len(ids) > maxPlainChecks*idBytes {
		return false
	}
	r.checks = r.checks[:0]
	for id := range slices.Chunk(ids, idBytes) {
		r.checks = append(r.checks, owner.CheckID(binary.LittleEndian.Uint32(id)))
	}
	rest := r.checks
	for i := range r.replicate.Batches {
		n := counts.varint()
		if n > uint64(len(rest)) {
			return false
		}
		if n > 0 {
			r.replicate.Batches[i].Chunk.Checks, rest = rest[:n:n], rest[n:]
		}
	}
	return counts.done() && len(rest) == 0
}

// readBatches makes a batch for each of the confirmations that were read.
func (r *plainReader) readBatches(counters []byte, lengths *cursor, d *decoder) bool {
	r.replicate.Batches = r.replicate.Batches[:0]
	r.entries = r.entries[:0]
	for _, head := range r.reply.Confirmations {
		n := lengths.varint()
		if n > uint64(maxPlainItems-len(r.entries)) {
			return false
		}
		entries := r.addEntries(int(n))
		for i := range entries {
			var err error
			counters, err = d.counter(counters, head.Partition, &entries[i])
			if err != nil {
				return false
			}
		}
		batch := transfer.Batch{Partition: head.Partition, Stream: head.Stream, Number: head.Number}
		batch.Chunk.Entries = entries
		r.replicate.Batches = append(r.replicate.Batches, batch)
	}
	return lengths.done() && len(counters) == 0
}

// addEntries returns n empty entries.
func (r *plainReader) addEntries(n int) []owner.Entry {
	start := len(r.entries)
	r.entries = slices.Grow(r.entries, n)[:start+n]
	clear(r.entries[start:])
	return slices.Clip(r.entries[start:])
}

// A cursor reads protobuf whose layout is known in advance. After the first surprise, it has nothing more to read.
type cursor struct {
	rest   []byte
	failed bool
}

// done reports whether everything has been read as expected.
func (c *cursor) done() bool { return !c.failed && len(c.rest) == 0 }

// skip takes the result of a protowire function, which is negative for an error.
func (c *cursor) skip(n int) {
	if n < 0 {
		*c = cursor{failed: true}
		return
	}
	c.rest = c.rest[n:]
}

func (c *cursor) varint() uint64 {
	v, n := protowire.ConsumeVarint(c.rest)
	c.skip(n)
	return v
}

func (c *cursor) fixed() uint64 {
	v, n := protowire.ConsumeFixed64(c.rest)
	c.skip(n)
	return v
}

func (c *cursor) tag(field protowire.Number, kind protowire.Type) {
	if c.varint() != protowire.EncodeTag(field, kind) {
		*c = cursor{failed: true}
	}
}

// startsWith reports whether that field comes next.
func (c *cursor) startsWith(field protowire.Number) bool {
	tag, _ := protowire.ConsumeVarint(c.rest)
	return tag == protowire.EncodeTag(field, protowire.BytesType)
}

// field reads the next field, and returns a cursor for its content.
func (c *cursor) field(field protowire.Number) cursor {
	c.tag(field, protowire.BytesType)
	content, n := protowire.ConsumeBytes(c.rest)
	c.skip(n)
	return cursor{rest: content, failed: c.failed}
}

// enter moves into the next field, and reports whether that is the given field and the last one.
func (c *cursor) enter(field protowire.Number) bool {
	content := c.field(field)
	last := c.done()
	*c = content
	return last
}
