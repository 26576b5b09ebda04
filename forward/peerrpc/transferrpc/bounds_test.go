package transferrpc

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// spoiler damages a message that would be read otherwise.
type spoiler struct {
	what  string
	m     transfer.Message
	spoil func(*peerpb.TransferMessage)
	want  string // in the error
}

func spoilers(t *testing.T) []spoiler {
	rule := bucket(t, 1)
	records := []transfer.Record{{ID: "a", Boot: 1, Seq: 2, State: membership.Serving, Owner: true, Age: 3}}
	long := bytes.Repeat([]byte("n"), maxNode+1)
	members := &transfer.Members{Records: records}
	acquire := &transfer.Acquire{Refusing: []membership.NodeID{"b"}, Asks: []transfer.Ask{{Partition: 3, Attempt: 1, Pull: true, Release: 2, From: 4}}}
	answers := &transfer.AcquireReply{Answers: []transfer.Answer{{
		Partition: 3, Attempt: 1, Status: transfer.Held, Release: 2, From: 3, Pulled: true,
		Chunk: transfer.Chunk{Entries: []owner.Entry{counter(3, "a", rule)}, Next: 5, More: true, Counters: 6, Names: 7},
	}}}
	ack := &transfer.Ack{Releases: []transfer.Release{{Partition: 3, Boot: 1, Number: 2}}}
	replicated := &transfer.ReplicateReply{Confirmations: []transfer.Confirmation{{Partition: 3, Stream: 1, Number: 2, Refused: true}}}
	drop := &transfer.Drop{Partitions: []int{3}}
	offer := &transfer.Offer{Replicas: []int{3}, Disks: []int{3}, Records: records, Releases: ack.Releases}
	back := &transfer.HeartbeatReply{Records: records}
	const (
		columns = "has a column of"
		below   = "is not below 16"
		tooMany = "items; at most"
	)
	two, twoFlags, twoWords := []uint64{1, 1}, []bool{true, true}, []uint32{1, 1}
	return []spoiler{
		{"no name of a node", members, func(l *peerpb.TransferMessage) { l.GetMembers().Records.Nodes[0] = nil }, "it must have 1 to 256"},
		{"a long name of a node", members, func(l *peerpb.TransferMessage) { l.GetMembers().Records.Nodes[0] = long }, "it must have 1 to 256"},
		{"too many records", members, func(l *peerpb.TransferMessage) { l.GetMembers().Records.Boots = make([]uint64, maxMembers+1) }, tooMany},
		{"records without nodes", members, func(l *peerpb.TransferMessage) { l.GetMembers().Records.Nodes = nil }, "it must have 1 to 256"},
		{"two nodes of a record", members, func(l *peerpb.TransferMessage) { l.GetMembers().Records.Nodes = [][]byte{{1}, {2}} }, columns},
		{"two seqs of a record", members, func(l *peerpb.TransferMessage) { l.GetMembers().Records.Seqs = two }, columns},
		{"two states of a record", members, func(l *peerpb.TransferMessage) { l.GetMembers().Records.States = twoWords }, columns},
		{"two owners of a record", members, func(l *peerpb.TransferMessage) { l.GetMembers().Records.Owners = twoFlags }, columns},
		{"two ages of a record", members, func(l *peerpb.TransferMessage) { l.GetMembers().Records.Ages = []int64{1, 1} }, columns},
		{"a refusing node without a name", members, func(l *peerpb.TransferMessage) { l.GetMembers().Refusing = [][]byte{nil} }, "it must have 1 to 256"},

		{"a bad record in an acquire", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Records = &peerpb.Records{Seqs: two} }, columns},
		{"a long name of a refusing node", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Refusing[0] = long }, "it must have 1 to 256"},
		{"too many refusing", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Refusing = make([][]byte, maxMembers+1) }, tooMany},
		{"an ask for partition 16", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Partitions[0] = partitions }, below},
		{"too many asks", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Attempts = make([]uint64, maxItems+1) }, tooMany},
		{"asks without attempts", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Attempts = nil }, columns},
		{"two partitions of an ask", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Partitions = twoWords }, columns},
		{"two pulls of an ask", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Pulls = twoFlags }, columns},
		{"two releases of an ask", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Releases = two }, columns},
		{"two froms of an ask", acquire, func(l *peerpb.TransferMessage) { l.GetAcquire().Froms = two }, columns},

		{"a bad record in answers", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Records = &peerpb.Records{Seqs: two} }, columns},
		{"an answer of partition 16", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Partitions[0] = partitions }, below},
		{"too many answers", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Attempts = make([]uint64, maxItems+1) }, tooMany},
		{"two partitions of an answer", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Partitions = twoWords }, columns},
		{"two statuses of an answer", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Statuses = twoWords }, columns},
		{"two releases of an answer", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Releases = two }, columns},
		{"two froms of an answer", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Froms = two }, columns},
		{"two pulls of an answer", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Pulled = twoFlags }, columns},
		{"two lengths of a chunk", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Chunks.Lengths = twoWords }, columns},
		{"two nexts of a chunk", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Chunks.Nexts = two }, columns},
		{"two mores of a chunk", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Chunks.Mores = twoFlags }, columns},
		{"two totals of a chunk", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Chunks.TotalCounters = twoWords }, columns},
		{"two name totals of a chunk", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Chunks.TotalNames = twoWords }, columns},
		{"counters of another partition", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Partitions[0] = 4 }, "belongs to another partition"},
		{"counters left over in answers", answers, func(l *peerpb.TransferMessage) { l.GetAcquireReply().Chunks.Lengths = nil }, "are left over"},

		{"a release of partition 16", ack, func(l *peerpb.TransferMessage) { l.GetAck().Partitions[0] = partitions }, below},
		{"too many releases", ack, func(l *peerpb.TransferMessage) { l.GetAck().Boots = make([]uint64, maxItems+1) }, tooMany},
		{"two partitions of a release", ack, func(l *peerpb.TransferMessage) { l.GetAck().Partitions = twoWords }, columns},
		{"one number of two releases", &transfer.Ack{Releases: slices.Repeat(ack.Releases, 2)}, func(l *peerpb.TransferMessage) { l.GetAck().Numbers = two[:1] }, columns},
		{"two numbers of a release", ack, func(l *peerpb.TransferMessage) { l.GetAck().Numbers = two }, columns},
		{"a nack of partition 16", &transfer.Nack{Releases: ack.Releases}, func(l *peerpb.TransferMessage) { l.GetNack().Partitions[0] = partitions }, below},
		{"a bad record in an offer", offer, func(l *peerpb.TransferMessage) { l.GetOffer().Records.Seqs = two }, columns},
		{"an offer about partition 16", offer, func(l *peerpb.TransferMessage) { l.GetOffer().Releases.Partitions[0] = partitions }, below},
		{"a replica of partition 16 in an offer", offer, func(l *peerpb.TransferMessage) { l.GetOffer().Replicas[0] = partitions }, below},
		{"a partition 16 on a disk in an offer", offer, func(l *peerpb.TransferMessage) { l.GetOffer().Disks[0] = partitions }, below},
		{"a bad record in the reply to a heartbeat", back, func(l *peerpb.TransferMessage) { l.GetHeartbeatReply().Records.Seqs = two }, columns},

		{"a batch of partition 16", replicate(rule), func(l *peerpb.TransferMessage) { l.GetReplicate().Partitions[0] = partitions }, below},
		{"too many batches", replicate(rule), func(l *peerpb.TransferMessage) { l.GetReplicate().Numbers = make([]uint64, maxItems+1) }, tooMany},
		{"two partitions of a batch", replicate(rule), func(l *peerpb.TransferMessage) { l.GetReplicate().Partitions = twoWords }, columns},
		{"two streams of a batch", replicate(rule), func(l *peerpb.TransferMessage) { l.GetReplicate().Streams = two }, columns},
		{"a receipt for partition 16", replicated, func(l *peerpb.TransferMessage) { l.GetReplicateReply().Partitions[0] = partitions }, below},
		{"too many receipts", replicated, func(l *peerpb.TransferMessage) { l.GetReplicateReply().Numbers = make([]uint64, maxItems+1) }, tooMany},
		{"two partitions of a receipt", replicated, func(l *peerpb.TransferMessage) { l.GetReplicateReply().Partitions = twoWords }, columns},
		{"two streams of a receipt", replicated, func(l *peerpb.TransferMessage) { l.GetReplicateReply().Streams = two }, columns},
		{"two refusals of a receipt", replicated, func(l *peerpb.TransferMessage) { l.GetReplicateReply().Refused = twoFlags }, columns},
		{"a drop of partition 16", drop, func(l *peerpb.TransferMessage) { l.GetDrop().Partitions[0] = partitions }, below},
		{"too many drops", drop, func(l *peerpb.TransferMessage) { l.GetDrop().Partitions = make([]uint32, maxItems+1) }, tooMany},

		{"a rule without an id", replicate(rule), func(l *peerpb.TransferMessage) { l.RuleIds = nil }, "0 ids have 1 specs"},
		{"a rule under another id", replicate(rule), func(l *peerpb.TransferMessage) { l.RuleIds[0]++ }, "does not match the rule"},
		{"more counters than bytes", replicate(rule), func(l *peerpb.TransferMessage) { l.GetReplicate().Chunks.Lengths[0] = 1 << 31 }, "claim 2147483648 counters"},
		{"more counters than can be", replicate(rule), func(l *peerpb.TransferMessage) { l.GetReplicate().Chunks.Lengths[0] = 4 }, "claim 4 counters"},
		{"one counter less", replicate(rule), func(l *peerpb.TransferMessage) { l.GetReplicate().Chunks.Lengths[0] = 2 }, "is truncated"},
		{"a byte too much", replicate(rule), func(l *peerpb.TransferMessage) {
			l.GetReplicate().Chunks.Counters = append(l.GetReplicate().Chunks.Counters, 0)
		}, "1 bytes are left over"},
		{"a state of a later version", replicate(rule), func(l *peerpb.TransferMessage) {
			c := l.GetReplicate().Chunks.Counters
			c[len(entries(replicate(rule))[0].Name)+9] |= 0x80
		}, "of an unknown version"},
		{"no name", replicate(rule), func(l *peerpb.TransferMessage) { l.GetReplicate().Chunks.Counters[0] = 0 }, "is truncated"},
		{"an endless name", replicate(rule), func(l *peerpb.TransferMessage) {
			copy(l.GetReplicate().Chunks.Counters, bytes.Repeat([]byte{0xff}, 10))
		}, "is truncated"},
	}
}

func TestDecodeRefuses(t *testing.T) {
	for _, c := range spoilers(t) {
		l := travel(t, mustEncode(t, newEncoder(), c.m))
		mustDecode(t, newDecoder(stranger()), l)
		c.spoil(l)
		if m, err := newDecoder(stranger()).decode(l); m != nil || err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %+v, %v; want an error with %q", c.what, m, err, c.want)
		}
	}
}

// Wherever the counters are cut short, nobody reads on.
func TestCountersCutShort(t *testing.T) {
	m := &transfer.Replicate{Batches: []transfer.Batch{{Partition: 3, Chunk: transfer.Chunk{
		Entries: []owner.Entry{counter(3, "a name that is longer than the shortest counter", bucket(t, 1))},
	}}}}
	l := mustEncode(t, newEncoder(), m)
	k := l.GetReplicate().Chunks
	for whole := k.Counters; len(k.Counters) > 0; {
		k.Counters = k.Counters[:len(k.Counters)-1]
		if m, err := newDecoder(stranger()).decode(l); m != nil || err == nil {
			t.Errorf("%d bytes of %d: %v, %v", len(k.Counters), len(whole), m, err)
		}
	}
}

// A name may have 32 KiB and no more.
func TestLongestName(t *testing.T) {
	rule := bucket(t, 1)
	for _, size := range []int{maxName, maxName + 1} {
		e := counter(0, "x", rule)
		for i := 0; ; i++ {
			e.Name = bytes.Repeat([]byte("x"), size)
			e.Name[0], e.Name[1] = byte(i), byte(i>>8)
			if e.ID = seed.ID(e.Name); partitionOf(e.ID.Hi) == 0 {
				break
			}
		}
		m := &transfer.Replicate{Batches: []transfer.Batch{{Chunk: transfer.Chunk{Entries: []owner.Entry{e}}}}}
		got, err := newDecoder(stranger()).decode(travel(t, mustEncode(t, newEncoder(), m)))
		if fits := size <= maxName; fits != (err == nil) || fits != (got != nil) {
			t.Errorf("a name of %d bytes: %v", size, err)
		}
	}
}

// The largest chunk that a table exports has room in a message: as many stamps as
// it takes short of its bound, and one whole log behind them, spread over 100
// years; and the longest names.
func TestLargestChunkFits(t *testing.T) {
	rule := mustRule(t, limit.Spec{Algorithm: limit.SlidingWindowLog, Limit: limit.MaxLogLimit, Window: limit.MaxWindow})
	log := func(stamps int) algorithm.Shipped {
		w := algorithm.Shipped{Log: make([]algorithm.Stamp, 0, stamps)}
		// The oldest lie far apart, the rest as far as seven bytes reach.
		age := int64(limit.MaxWindow)
		for i := range stamps {
			w.Log = append(w.Log, algorithm.Stamp{At: age, Cost: 1})
			if gap := int64(1) << 42; i < stamps*7/10 && age > gap {
				age -= gap
			} else {
				age = max(0, age-1<<35)
			}
		}
		return w
	}
	chunk := transfer.Chunk{More: true}
	for i := range 512 {
		n := 127
		if i == 511 {
			n = limit.MaxLogLimit
		}
		name := bytes.Repeat([]byte{byte(i), byte(i >> 8)}, maxName/2)
		chunk.Entries = append(chunk.Entries, owner.Entry{ID: seed.ID(name), Name: name, Rule: rule, State: log(n)})
	}
	m := &transfer.Replicate{Batches: []transfer.Batch{{Chunk: chunk}}}
	l := mustEncode(t, newEncoder(), m)
	if n := proto.Size(l); n > MaxMessage || n < maxCounters*95/100 {
		t.Errorf("%d bytes; they must be near %d, or they are not the worst, and below %d", n, maxCounters, MaxMessage)
	}
}
