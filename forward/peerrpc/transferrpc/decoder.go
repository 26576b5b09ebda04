package transferrpc

import (
	"fmt"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// Counters is what this node knows of counters. It does not take a peer's word for it.
type Counters struct {
	Partitions int
	Seed       *owner.SharedSeed
	Partition  func(hash uint64) int
	Rule       func(algorithm.RuleID) *algorithm.Rule // nil for a rule that this node lacks
}

// decoder decodes the messages of one stream.
type decoder struct {
	known *Counters
	rules map[algorithm.RuleID]*algorithm.Rule // that the stream has carried; nil: this version cannot read it
	last  *algorithm.Rule                      // that was looked up
	err   error                                // found in the message at hand
}

func newDecoder(known *Counters) *decoder {
	return &decoder{known: known, rules: map[algorithm.RuleID]*algorithm.Rule{}}
}

// decode returns nil for a kind of message that this version does not know. After an
// error the stream has to end: no node sends such a message.
//
// The result shares the memory of in. The names in it are valid; the states are as they
// came, and a rule's Receive makes the best of them.
func (d *decoder) decode(in *peerpb.TransferMessage) (transfer.Message, error) {
	d.err = nil
	if in.GetForgetRules() {
		clear(d.rules)
	}
	d.learn(in.GetRuleIds(), in.GetRules())
	m := d.content(in)
	if m != nil && len(in.GetRoute()) > 0 {
		m = d.relay(in, m)
	}
	if d.err != nil {
		return nil, d.err
	}
	return m, nil
}

func (d *decoder) content(in *peerpb.TransferMessage) transfer.Message {
	switch m := in.GetMessage().(type) {
	case *peerpb.TransferMessage_Members:
		return d.members(m.Members)
	case *peerpb.TransferMessage_Acquire:
		return d.acquire(m.Acquire)
	case *peerpb.TransferMessage_AcquireReply:
		return d.acquireReply(m.AcquireReply)
	case *peerpb.TransferMessage_Ack:
		return &transfer.Ack{Releases: d.releases(m.Ack)}
	case *peerpb.TransferMessage_Nack:
		return &transfer.Nack{Releases: d.releases(m.Nack)}
	case *peerpb.TransferMessage_Offer:
		return d.offer(m.Offer)
	case *peerpb.TransferMessage_Replicate:
		return d.replicate(m.Replicate)
	case *peerpb.TransferMessage_ReplicateReply:
		return d.replicateReply(m.ReplicateReply)
	case *peerpb.TransferMessage_Drop:
		return &transfer.Drop{Partitions: d.partitions("drop", m.Drop.GetPartitions()), OfferedAt: m.Drop.GetOfferedAt()}
	case *peerpb.TransferMessage_Heartbeat:
		return &transfer.Heartbeat{At: m.Heartbeat.GetAt(), Sum: m.Heartbeat.GetSum(), RepairedSum: m.Heartbeat.GetRepairedSum()}
	case *peerpb.TransferMessage_HeartbeatReply:
		return &transfer.HeartbeatReply{At: m.HeartbeatReply.GetAt(), Records: d.records(m.HeartbeatReply.GetRecords())}
	case *peerpb.TransferMessage_Probe:
		return &transfer.Probe{}
	case *peerpb.TransferMessage_ProbeReply:
		return &transfer.ProbeReply{}
	case *peerpb.TransferMessage_Links:
		return d.links(m.Links)
	}
	return nil
}

// fail notes what is wrong with the message at hand. The first fault counts: nothing is
// read after it.
func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf("transferrpc: "+format, args...)
	}
}

// learn takes in the rules that came with a message.
func (d *decoder) learn(ids []uint64, specs [][]byte) {
	if len(ids) != len(specs) {
		d.fail("rules: %d ids have %d specs", len(ids), len(specs))
		return
	}
	for i, spec := range specs {
		id := algorithm.RuleID(ids[i])
		if _, known := d.rules[id]; known {
			continue
		}
		if len(d.rules) >= maxRules {
			d.err = errTooManyRules
			return
		}
		if d.rules[id] = d.read(id, spec); d.err != nil {
			return
		}
	}
}

// read returns nil for a rule that this version cannot read: its counters are of no use
// here, but the others are.
func (d *decoder) read(id algorithm.RuleID, data []byte) *algorithm.Rule {
	if rule := d.known.Rule(id); rule != nil {
		return rule
	}
	rule, err := algorithm.ParseRule(data)
	if err != nil {
		return nil
	}
	if rule.ID() != id {
		d.fail("rules: id %016x does not match the rule %q", uint64(id), data)
	}
	return rule
}

// rule finds the rule of a counter among those of the stream and of this node.
func (d *decoder) rule(id algorithm.RuleID) (*algorithm.Rule, error) {
	if d.last != nil && d.last.ID() == id {
		return d.last, nil
	}
	rule, carried := d.rules[id]
	if !carried {
		if rule = d.known.Rule(id); rule == nil {
			return nil, fmt.Errorf("refers to rule %016x, which the stream has not defined", uint64(id))
		}
	}
	d.last = rule
	return rule, nil
}
