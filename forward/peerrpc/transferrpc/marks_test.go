package transferrpc

import (
	"testing"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// markedReply has two chunks. Of the three counters, one has a mark and one is firsthand.
func markedReply(t *testing.T) *transfer.AcquireReply {
	rule := bucket(t, 100)
	marked, firsthand := counter(4, "bob", rule), counter(4, "carol", rule)
	marked.Mark = algorithm.Mark{Life: 7, Returned: 30, Peak: 90, Until: 1e9, Last: -5, ResetAt: -8, HasReset: true}
	firsthand.Mark = algorithm.Mark{Life: 8, Returned: 1, Until: 1e9, HasReset: true} // reset at this very moment
	firsthand.Origin = owner.Firsthand
	return &transfer.AcquireReply{Answers: []transfer.Answer{
		{Partition: 3, Status: transfer.Copied, Chunk: transfer.Chunk{Entries: []owner.Entry{counter(3, "alice", rule)}}},
		{Partition: 4, Status: transfer.Copied, Chunk: transfer.Chunk{Entries: []owner.Entry{marked, firsthand}}},
	}}
}

func TestMarksTravel(t *testing.T) {
	sent := mustEncode(t, newEncoder(), markedReply(t))
	same(t, mustDecode(t, newDecoder(stranger()), travel(t, sent)), markedReply(t))
}

func TestMarksOfNoCounterAreRefused(t *testing.T) {
	for _, marks := range []*peerpb.Marks{
		{Marks: []*peerpb.Mark{{Place: 3, Returned: 1}}},
		{Firsthand: []uint32{3}},
	} {
		sent := mustEncode(t, newEncoder(), markedReply(t))
		sent.GetAcquireReply().Chunks.Marks = marks
		if _, err := newDecoder(stranger()).decode(travel(t, sent)); err == nil {
			t.Errorf("%v was accepted", marks)
		}
	}
}
