package transferrpc

import (
	"math"
	"testing"
	_ "time/tzdata" // the zones of the tests, wherever they run

	"pgregory.net/rapid"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Whatever the core may say arrives as it was said, one message behind the
// other on one stream.
func TestLawMessagesRoundTrip(t *testing.T) {
	rules := testRules(t)
	rapid.Check(t, func(t *rapid.T) {
		d := drawer{t, rules}
		p, u := newEncoder(), newDecoder(stranger())
		for range rapid.IntRange(1, 6).Draw(t, "messages") {
			want := d.message()
			if d.flag() {
				want = &transfer.Relay{Route: append(d.nodes(), d.node()), Boot: membership.BootID(d.number()), Message: want}
			}
			same(t, mustDecode(t, u, travel(t, mustEncode(t, p, want))), want)
		}
	})
}

// drawer draws messages. Lists that are empty are nil, as decoded ones are.
type drawer struct {
	t     *rapid.T
	rules []*algorithm.Rule
}

func list[T any](d drawer, label string, most int, draw func() T) (items []T) {
	for range rapid.IntRange(0, most).Draw(d.t, label) {
		items = append(items, draw())
	}
	return items
}

func (d drawer) message() transfer.Message {
	switch rapid.IntRange(0, 13).Draw(d.t, "kind") {
	case 0:
		return &transfer.Members{Records: d.records(), Refusing: d.nodes()}
	case 1:
		return &transfer.Acquire{Records: d.records(), Refusing: d.nodes(), Asks: list(d, "asks", 5, d.ask)}
	case 2:
		return &transfer.AcquireReply{Records: d.records(), Answers: list(d, "answers", 4, d.part), At: rapid.Int64().Draw(d.t, "at")}
	case 3:
		return &transfer.Ack{Releases: list(d, "releases", 4, d.release)}
	case 4:
		return &transfer.Nack{Releases: list(d, "releases", 4, d.release)}
	case 5:
		return &transfer.Offer{
			Records: d.records(), Releases: list(d, "releases", 4, d.release),
			Replicas: list(d, "replicas", 4, d.partition), Disks: list(d, "disks", 4, d.partition),
			At: rapid.Int64().Draw(d.t, "at"),
		}
	case 6:
		return &transfer.Replicate{Batches: list(d, "batches", 4, d.copy), At: rapid.Int64().Draw(d.t, "at")}
	case 7:
		return &transfer.ReplicateReply{Confirmations: list(d, "receipts", 4, d.receipt)}
	case 8:
		return &transfer.Drop{Partitions: list(d, "partitions", 4, d.partition), OfferedAt: rapid.Int64().Draw(d.t, "at")}
	case 9:
		return &transfer.Heartbeat{At: rapid.Int64().Draw(d.t, "at"), Sum: d.number(), RepairedSum: d.number()}
	case 10:
		return &transfer.Probe{}
	case 11:
		return &transfer.ProbeReply{}
	case 12:
		return &transfer.Links{Notices: list(d, "reports", 4, d.linkReport)}
	default:
		return &transfer.HeartbeatReply{At: rapid.Int64().Draw(d.t, "at"), Records: d.records()}
	}
}

// number is often zero, so that whole columns are.
func (d drawer) number() uint64 {
	return rapid.OneOf(rapid.Just(uint64(0)), rapid.Uint64Max(1000), rapid.Uint64()).Draw(d.t, "number")
}

func (d drawer) flag() bool     { return rapid.Bool().Draw(d.t, "flag") }
func (d drawer) partition() int { return rapid.IntRange(0, partitions-1).Draw(d.t, "partition") }

func (d drawer) node() membership.NodeID {
	return membership.NodeID(rapid.SliceOfN(rapid.Byte(), 1, maxNode).Draw(d.t, "node"))
}

func (d drawer) nodes() []membership.NodeID { return list(d, "nodes", 3, d.node) }

func (d drawer) records() []transfer.Record {
	return list(d, "records", 4, func() transfer.Record {
		return transfer.Record{
			ID: d.node(), Boot: membership.BootID(d.number()), Seq: d.number(), Owner: d.flag(), Stopped: d.flag(),
			FenceZone: rapid.SampledFrom([]string{"", "eu-west-1a"}).Draw(d.t, "zone"),
			Repaired:  rapid.Bool().Draw(d.t, "repaired"), YoungFor: rapid.Int64Min(0).Draw(d.t, "young"),
			State: membership.State(rapid.IntRange(int(membership.Joining), int(transfer.Dead)).Draw(d.t, "state")),
			Age:   rapid.OneOf(rapid.Just(int64(0)), rapid.Int64Min(0)).Draw(d.t, "age"),
		}
	})
}

func (d drawer) linkReport() transfer.LinkNotice {
	return transfer.LinkNotice{Node: d.node(), Boot: membership.BootID(d.number()), At: int64(d.number()), Broken: d.nodes(), Withdrawn: d.flag()}
}

func (d drawer) ask() transfer.Ask {
	return transfer.Ask{
		Partition: d.partition(), Attempt: d.number(), Pull: d.flag(), Release: d.number(), From: owner.Cursor(d.number()),
		KnownBefore: d.number(),
	}
}

func (d drawer) part() transfer.Answer {
	p := transfer.Answer{
		Partition: d.partition(), Attempt: d.number(), Release: d.number(), From: owner.Cursor(d.number()), Pulled: d.flag(), Doubt: d.flag(),
		OnlyTallied: d.flag(), IntactFor: int64(d.number()),
		Status: transfer.Status(rapid.IntRange(0, int(transfer.Busy)).Draw(d.t, "status")),
	}
	p.Chunk = d.chunk(p.Partition)
	return p
}

func (d drawer) release() transfer.Release {
	return transfer.Release{Partition: d.partition(), Boot: membership.BootID(d.number()), Number: d.number()}
}

func (d drawer) copy() transfer.Batch {
	c := transfer.Batch{Partition: d.partition(), Stream: d.number(), Number: d.number(), Completes: d.flag()}
	c.Chunk = d.chunk(c.Partition)
	return c
}

func (d drawer) receipt() transfer.Confirmation {
	return transfer.Confirmation{Partition: d.partition(), Stream: d.number(), Number: d.number(), Refused: d.flag()}
}

func (d drawer) checks() []owner.CheckID {
	return list(d, "checks", 3, func() owner.CheckID { return owner.CheckID(rapid.Uint32().Draw(d.t, "check")) })
}

func (d drawer) chunk(partition int) transfer.Chunk {
	size := rapid.OneOf(rapid.Just(0), rapid.IntRange(0, min(math.MaxInt, math.MaxUint32)))
	return transfer.Chunk{
		Checks:  d.checks(),
		Entries: list(d, "entries", 5, func() owner.Entry { return d.entry(partition) }),
		Next:    owner.Cursor(d.number()), More: d.flag(),
		Counters: size.Draw(d.t, "counters"), Names: size.Draw(d.t, "names"),
	}
}

// entry is a counter with a history under a rule.
func (d drawer) entry(partition int) owner.Entry {
	rule := rapid.SampledFrom(d.rules).Draw(d.t, "rule")
	var state algorithm.State
	now := start
	for range rapid.IntRange(0, 8).Draw(d.t, "history") {
		state, _ = rule.Take(state, now, rapid.Int64Range(1, rule.Capacity()).Draw(d.t, "cost"))
		now += rapid.Int64Range(0, int64(rule.Window)/4+1).Draw(d.t, "pass")
	}
	n := name(partition, rapid.StringN(0, 100, 300).Draw(d.t, "stem"))
	e := owner.Entry{ID: seed.ID(n), Name: n, Rule: rule, State: rule.Ship(state, now), Held: rapid.Int64Range(0, rule.Capacity()).Draw(d.t, "held")}
	e.Line = rapid.SampledFrom([]owner.Line{0, 0, 1, 4000}).Draw(d.t, "line")
	e.Tallied = rapid.Int64Range(0, 2).Draw(d.t, "tallied")
	for cost := range rapid.Int64Range(0, 2).Draw(d.t, "reports") {
		e.Reports = append(e.Reports, owner.CountedReport{Requester: d.number(), Serial: d.number(), Cost: cost})
	}
	return e
}
