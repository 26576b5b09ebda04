package transferrpc

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// recorder is a Shortcut that keeps the latest message.
type recorder struct{ latest []byte }

func (*recorder) Ready() bool           { return true }
func (r *recorder) Post(message []byte) { r.latest = append(r.latest[:0], message...) }

// decodeGenerated reads a message as version 0.4.0 does.
func decodeGenerated(d *decoder, wire []byte) (transfer.Message, error) {
	in := &peerpb.TransferMessage{}
	if err := proto.Unmarshal(wire, in); err != nil {
		return nil, err
	}
	return d.decode(in)
}

// copyOf returns a copy of a Replicate or a ReplicateReply in which empty lists are nil.
func copyOf(m transfer.Message) transfer.Message {
	original, ok := m.(*transfer.Replicate)
	if !ok {
		return &transfer.ReplicateReply{Confirmations: append([]transfer.Confirmation(nil), m.(*transfer.ReplicateReply).Confirmations...)}
	}
	clone := &transfer.Replicate{At: original.At}
	for _, b := range original.Batches {
		b.Chunk.Entries = append([]owner.Entry(nil), b.Chunk.Entries...)
		b.Chunk.Checks = append([]owner.CheckID(nil), b.Chunk.Checks...)
		clone.Batches = append(clone.Batches, b)
	}
	return clone
}

// plainMessage draws a message that is plain once its rules are known.
func (d drawer) plainMessage() transfer.Message {
	if rapid.IntRange(0, 3).Draw(d.t, "kind") == 0 {
		return &transfer.ReplicateReply{Confirmations: list(d, "receipts", 3, func() transfer.Confirmation {
			return transfer.Confirmation{Partition: d.partition(), Stream: d.number(), Number: d.number()}
		})}
	}
	return &transfer.Replicate{At: int64(d.number()), Batches: list(d, "batches", 3, func() transfer.Batch {
		b := transfer.Batch{Partition: d.partition(), Stream: d.number(), Number: d.number()}
		b.Chunk.Checks = d.checks()
		b.Chunk.Entries = list(d, "entries", 3, func() owner.Entry {
			e := d.entry(b.Partition)
			return owner.Entry{ID: e.ID, Name: e.Name, Rule: e.Rule, State: e.State, Line: e.Line}
		})
		return b
	})}
}

// addExtra gives a plain message one of the things that the plain layout has no room for.
func (d drawer) addExtra(m transfer.Message) {
	var extras []func()
	if reply, ok := m.(*transfer.ReplicateReply); ok && len(reply.Confirmations) > 0 {
		extras = append(extras, func() { reply.Confirmations[0].Refused = true })
	}
	if replicate, ok := m.(*transfer.Replicate); ok && len(replicate.Batches) > 0 {
		b := &replicate.Batches[len(replicate.Batches)-1]
		extras = append(extras,
			func() { b.Completes = true },
			func() { b.Chunk.More = true },
			func() { b.Chunk.Next = 1 },
			func() { b.Chunk.Counters = 1 },
			func() { b.Chunk.Names = 1 },
		)
	}
	for _, e := range entries(m) {
		extras = append(extras,
			func() { e.Held = 1 },
			func() { e.Mark = algorithm.Mark{Life: 1, Returned: 1} },
			func() { e.Origin = owner.Firsthand },
			func() { e.Tallied = 1 },
			func() { e.Reports = []owner.CountedReport{{Requester: 1, Cost: 1}} },
		)
	}
	if len(extras) > 0 {
		extras[rapid.IntRange(0, len(extras)-1).Draw(d.t, "extra")]()
	}
}

// Both readers get what was sent, whichever way the writer chooses, and whatever the reader's memory held before.
func TestLawShortcutCarriesEverything(t *testing.T) {
	rules := testRules(t)[3:6]
	rapid.Check(t, func(t *rapid.T) {
		d := drawer{t, rules}
		out := &recorder{}
		writer := shortcutWriter{to: out, encoder: newEncoder()}
		reader, generated := NewShortcutReader(stranger()), newDecoder(stranger())
		for range 8 {
			sent := d.plainMessage()
			if d.flag() {
				d.addExtra(sent)
			}
			if !writer.post(sent) {
				t.Fatalf("not posted: %+v", sent)
			}
			old, err := decodeGenerated(generated, out.latest)
			if err != nil {
				t.Fatal(err)
			}
			same(t, old, copyOf(sent))

			got, err := reader.Decode(out.latest)
			if err != nil {
				t.Fatal(err)
			}
			same(t, copyOf(got), copyOf(sent))
			for _, e := range entries(got) {
				e.Origin = owner.Streamed // as the core does
			}
		}
	})
}

// A field that is added to one of these types must be encoded in plain.go, or make the message not plain.
func TestPlainMessagesKnowAllFields(t *testing.T) {
	for kind, fields := range map[reflect.Type]int{
		reflect.TypeFor[transfer.Replicate]():      2,
		reflect.TypeFor[transfer.Batch]():          5,
		reflect.TypeFor[transfer.Chunk]():          7,
		reflect.TypeFor[owner.Entry]():             11,
		reflect.TypeFor[transfer.ReplicateReply](): 1,
		reflect.TypeFor[transfer.Confirmation]():   4,
	} {
		if kind.NumField() != fields {
			t.Errorf("%v has %d fields, but plain.go was written for %d", kind, kind.NumField(), fields)
		}
	}
}

func plainSamples(rule *algorithm.Rule) []transfer.Message {
	two := replicate(rule)
	two.At = start
	two.Batches = append(two.Batches, transfer.Batch{Number: 1, Chunk: transfer.Chunk{Entries: []owner.Entry{counter(0, "bob", rule), counter(0, "eve", rule)}}})
	return []transfer.Message{two, &transfer.ReplicateReply{Confirmations: []transfer.Confirmation{{Partition: 3, Stream: 300, Number: 5}, {}}}}
}

func TestPlainMessagesAllocateNothing(t *testing.T) {
	out := &recorder{}
	writer := shortcutWriter{to: out, encoder: newEncoder()}
	reader := NewShortcutReader(stranger())
	for _, m := range plainSamples(bucket(t, 10)) {
		travel := func() {
			writer.post(m)
			if _, err := reader.Decode(out.latest); err != nil {
				t.Fatal(err)
			}
		}
		travel() // introduces the rule
		if n := testing.AllocsPerRun(20, travel); n != 0 {
			t.Errorf("%T: %v allocations", m, n)
		}
	}
}

// plainSeeds returns the encodings of plain messages, and a decoder that knows their rule.
func plainSeeds(t testing.TB) (wires [][]byte, d *decoder) {
	rule := bucket(t, 10)
	e, d := newEncoder(), newDecoder(stranger())
	mustDecode(t, d, mustEncode(t, e, replicate(rule)))
	for _, m := range plainSamples(rule) {
		wire, _ := appendPlain(nil, m, e)
		wires = append(wires, wire)
	}
	return wires, d
}

// readersAgree fails the test if the plain reader accepts bytes that the generated code refuses or reads differently.
func readersAgree(t *testing.T, d *decoder, wire []byte) (accepted bool) {
	got := new(plainReader).read(wire, d)
	if got == nil {
		return false
	}
	want, err := decodeGenerated(d, wire)
	if err != nil {
		t.Fatalf("%x is accepted, although %v", wire, err)
	}
	same(t, copyOf(got), want)
	return true
}

func TestPlainReaderAgreesOnDamagedMessages(t *testing.T) {
	wires, d := plainSeeds(t)
	for _, wire := range wires {
		if !readersAgree(t, d, wire) {
			t.Fatalf("%x is not read as a plain message", wire)
		}
		readersAgree(t, d, slices.Concat(wire, wire))
		for i := range wire {
			readersAgree(t, d, wire[:i])
			for bit := range 8 {
				damaged := bytes.Clone(wire)
				damaged[i] ^= 1 << bit
				readersAgree(t, d, damaged)
			}
		}
	}
}

func FuzzPlainReader(f *testing.F) {
	wires, d := plainSeeds(f)
	for _, wire := range wires {
		f.Add(wire)
	}
	f.Fuzz(func(t *testing.T, wire []byte) { readersAgree(t, d, wire) })
}
