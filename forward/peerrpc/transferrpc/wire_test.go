package transferrpc

import (
	"encoding/hex"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// These are the bytes of version 0.1.0. To change them is to change the protocol: nodes that
// run now send and expect them.
func TestWireFormat(t *testing.T) {
	rule := bucket(t, 100)
	records := []transfer.Record{
		{ID: "a", Boot: 1, Seq: 300, State: membership.Serving, Owner: true},
		{ID: "b", Boot: 2, State: transfer.Dead, Age: 5},
	}
	releases := []transfer.Release{{Partition: 3, Boot: 2, Number: 7}}
	for _, c := range []struct {
		what string
		m    transfer.Message
		wire string
	}{
		{"a heartbeat", &transfer.Heartbeat{At: 300}, "520308ac02"},
		{"a heartbeat with a sum", &transfer.Heartbeat{At: 300, Sum: 7}, "520c08ac02110700000000000000"},
		{"its reply", &transfer.HeartbeatReply{At: 300, Records: records},
			"5a2e08ac0212290a01610a01621210010000000000000002000000000000001a03ac0200220202042a02010032020005"},
		{"members", &transfer.Members{Records: records, Refusing: []membership.NodeID{"b"}},
			"0a2e0a290a01610a01621210010000000000000002000000000000001a03ac0200220202042a02010032020005120162"},
		{"an acquire", &transfer.Acquire{
			Records: records, Refusing: []membership.NodeID{"b"},
			Asks: []transfer.Ask{{Partition: 3, Attempt: 1}, {Partition: 4, Attempt: 2, Pull: true, Release: 7, From: 8}},
		}, "125e0a290a01610a01621210010000000000000002000000000000001a03ac0200220202042a02010032020005120162" +
			"1a0203042210010000000000000002000000000000002a020001320200073a1000000000000000000800000000000000"},
		{"an answer", &transfer.AcquireReply{Answers: []transfer.Answer{
			{Partition: 3, Attempt: 1, Status: transfer.Denied},
			{Partition: 4, Attempt: 2, Status: transfer.Held, Release: 7, Pulled: true, From: 8, Chunk: transfer.Chunk{
				Entries: []owner.Entry{counter(4, "bob", rule)}, Next: 9, More: true, Counters: 10, Names: 60,
			}},
		}}, "720863f5adfd825061e07a3d7b22616c676f726974686d223a22746f6b656e5f6275636b6574222c226c696d6974223a" +
			"3130302c2277696e646f77223a36303030303030303030307d1a740a00120203041a1001000000000000000200000000" +
			"000000220200022a0200073210000000000000000008000000000000003a020001423c0a1606626f6223313163f5adfd" +
			"825061e00180b8e4cab703120200011a1000000000000000000900000000000000220200012a02000a3202003c4a00"},
		{"a batch", replicate(rule), "720863f5adfd825061e07a3d7b22616c676f726974686d223a22746f6b656e5f6275636b6574222c226c696d6974223a" +
			"3130302c2277696e646f77223a36303030303030303030307d3a300a01031201021a080500000000000000221e0a1707" +
			"616c696365233663f5adfd825061e00180b8e4cab7031201014a00"},
		{"receipts", &transfer.ReplicateReply{Confirmations: []transfer.Confirmation{{Partition: 3, Stream: 2, Number: 5}, {Partition: 4, Stream: 3, Number: 6, Refused: true}}},
			"421e0a020304120202031a100500000000000000060000000000000022020001"},
		{"an acknowledgement", &transfer.Ack{Releases: releases}, "22100a0103120802000000000000001a0107"},
		{"its opposite", &transfer.Nack{Releases: releases}, "2a100a0103120802000000000000001a0107"},
		{"an offer", &transfer.Offer{Records: records, Releases: releases, Replicas: []int{4}}, "32400a290a01610a01621210010000000000000002000000000000001a" +
			"03ac0200220202042a0201003202000512100a0103120802000000000000001a01071a0104"},
		{"a drop", &transfer.Drop{Partitions: []int{0, 4}}, "4a040a020004"},
	} {
		l := mustEncode(t, newEncoder(), c.m)
		wire, err := proto.MarshalOptions{Deterministic: true}.Marshal(l)
		if err != nil {
			t.Fatal(err)
		}
		if got := hex.EncodeToString(wire); got != c.wire {
			t.Errorf("%s is\n%s, want\n%s", c.what, got, c.wire)
		}
		golden, _ := hex.DecodeString(c.wire)
		arrived := &peerpb.TransferMessage{}
		if err := proto.Unmarshal(golden, arrived); err != nil {
			t.Fatal(err)
		}
		same(t, mustDecode(t, newDecoder(stranger()), arrived), c.m)
	}
}

// What a later version says is not understood, and no error. The rules that it
// names are kept, for the stream will not name them again.
func TestUnknownKindIsSkipped(t *testing.T) {
	rule := bucket(t, 100)
	p, u := newEncoder(), newDecoder(stranger())
	l := mustEncode(t, p, replicate(rule))
	l.Message = nil
	wire, err := proto.Marshal(l)
	if err != nil {
		t.Fatal(err)
	}
	wire = protowire.AppendTag(wire, 99, protowire.BytesType)
	wire = protowire.AppendBytes(wire, []byte("a kind of a later version"))
	later := &peerpb.TransferMessage{}
	if err := proto.Unmarshal(wire, later); err != nil {
		t.Fatal(err)
	}
	if m, err := u.decode(later); m != nil || err != nil {
		t.Fatalf("%v, %v; want nothing", m, err)
	}
	want := replicate(rule)
	same(t, mustDecode(t, u, travel(t, mustEncode(t, p, want))), want)
}

// Fields that a later version adds are ignored, wherever they are.
func TestUnknownFieldsAreIgnored(t *testing.T) {
	want := &transfer.AcquireReply{
		Records: []transfer.Record{{ID: "a", Boot: 1, State: membership.Serving}},
		Answers: []transfer.Answer{{Partition: 4, Status: transfer.Held, Chunk: transfer.Chunk{Entries: []owner.Entry{counter(4, "bob", bucket(t, 9))}}}},
	}
	l := mustEncode(t, newEncoder(), want)
	unknown := protowire.AppendTag(nil, 500, protowire.VarintType)
	unknown = protowire.AppendVarint(unknown, 1)
	for _, m := range []proto.Message{l, l.GetAcquireReply(), l.GetAcquireReply().Records, l.GetAcquireReply().Chunks} {
		m.ProtoReflect().SetUnknown(unknown)
	}
	same(t, mustDecode(t, newDecoder(stranger()), travel(t, l)), want)
}

// Words that only a later version knows cost their own record or part, no other.
func TestUnknownStatesAreLeftOut(t *testing.T) {
	l := mustEncode(t, newEncoder(), &transfer.AcquireReply{
		Records: []transfer.Record{{ID: "a", State: transfer.Dead + 1}, {ID: "b", State: membership.Joining}, {ID: "c"}},
		Answers: []transfer.Answer{
			{Partition: 4, Status: transfer.Busy + 1, Chunk: transfer.Chunk{Entries: []owner.Entry{counter(4, "bob", bucket(t, 9))}}},
			{Partition: 5, Status: transfer.Busy, Attempt: 8},
		},
	})
	same(t, mustDecode(t, newDecoder(stranger()), travel(t, l)), &transfer.AcquireReply{
		Records: []transfer.Record{{ID: "b", State: membership.Joining}},
		Answers: []transfer.Answer{{Partition: 5, Status: transfer.Busy, Attempt: 8}},
	})
}

// A death in the future is one of now.
func TestNoNegativeAge(t *testing.T) {
	l := mustEncode(t, newEncoder(), &transfer.Members{Records: []transfer.Record{{ID: "a", State: transfer.Dead, Age: -5}}})
	same(t, mustDecode(t, newDecoder(stranger()), travel(t, l)),
		&transfer.Members{Records: []transfer.Record{{ID: "a", State: transfer.Dead}}})
}

func TestCountsThatDoNotFitAreBounded(t *testing.T) {
	for n, want := range map[int64]uint32{-1: 0, 0: 0, 1<<32 - 1: 1<<32 - 1, 1 << 32: 1<<32 - 1} {
		if int64(int(n)) != n {
			continue // an int has 32 bits here
		}
		if got := bounded(int(n)); got != want {
			t.Errorf("%d became %d, want %d", n, got, want)
		}
	}
}
