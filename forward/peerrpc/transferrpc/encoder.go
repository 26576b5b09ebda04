package transferrpc

import (
	"fmt"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// maxKept is how large a buffer an encoder keeps from message to message.
const maxKept = 1 << 20

// keptRules is how many rules a stream carries before both of its ends forget them. Each customer may have a rule of
// its own, and a stream may live for months.
const keptRules = 1 << 13

// encoder encodes the messages of one stream.
type encoder struct {
	rules map[algorithm.RuleID]struct{} // that the stream has carried
	fresh []*algorithm.Rule             // of them, those that go with the message at hand
	last  *algorithm.Rule               // that was looked up

	mustTell bool // the receiver has not been told yet that the earlier rules are forgotten
	tells    bool // the message at hand tells the receiver

	counters []byte // of the message at hand
	lines    []byte // likewise
	err      error  // found in it
}

func newEncoder() *encoder { return &encoder{rules: map[algorithm.RuleID]struct{}{}} }

// encode returns what goes over the stream. It has to be sent before the next message
// is encoded, which uses its memory again.
//
// After errTooLarge the stream goes on without the message. After any other error it
// has to end.
func (e *encoder) encode(m transfer.Message) (*peerpb.TransferMessage, error) {
	e.fresh, e.err = e.fresh[:0], nil
	if len(e.rules) >= keptRules {
		clear(e.rules)
		e.last = nil
		e.mustTell = true
	}
	e.tells, e.mustTell = e.mustTell, false
	out := &peerpb.TransferMessage{ForgetRules: e.tells}
	e.content(out, m)
	if e.err != nil {
		e.forget()
		return nil, e.err
	}
	for _, rule := range e.fresh {
		out.RuleIds = append(out.RuleIds, uint64(rule.ID()))
		out.Rules = append(out.Rules, algorithm.EncodeSpec(rule.Spec))
	}
	return out, nil
}

func (e *encoder) content(out *peerpb.TransferMessage, m transfer.Message) {
	switch m := m.(type) {
	case *transfer.Members:
		out.Message = &peerpb.TransferMessage_Members{Members: encodeMembers(m)}
	case *transfer.Acquire:
		out.Message = &peerpb.TransferMessage_Acquire{Acquire: encodeAcquire(m)}
	case *transfer.AcquireReply:
		out.Message = &peerpb.TransferMessage_AcquireReply{AcquireReply: e.acquireReply(m)}
	case *transfer.Ack:
		out.Message = &peerpb.TransferMessage_Ack{Ack: encodeReleases(m.Releases)}
	case *transfer.Nack:
		out.Message = &peerpb.TransferMessage_Nack{Nack: encodeReleases(m.Releases)}
	case *transfer.Offer:
		out.Message = &peerpb.TransferMessage_Offer{Offer: encodeOffer(m)}
	case *transfer.Replicate:
		out.Message = &peerpb.TransferMessage_Replicate{Replicate: e.replicate(m)}
	case *transfer.ReplicateReply:
		out.Message = &peerpb.TransferMessage_ReplicateReply{ReplicateReply: encodeReplicateReply(m)}
	case *transfer.Drop:
		out.Message = &peerpb.TransferMessage_Drop{Drop: &peerpb.Drop{Partitions: encodePartitions(m.Partitions), OfferedAt: m.OfferedAt}}
	case *transfer.Heartbeat:
		out.Message = &peerpb.TransferMessage_Heartbeat{Heartbeat: &peerpb.Heartbeat{At: m.At, Sum: m.Sum, RepairedSum: m.RepairedSum}}
	case *transfer.HeartbeatReply:
		out.Message = &peerpb.TransferMessage_HeartbeatReply{HeartbeatReply: &peerpb.HeartbeatReply{At: m.At, Records: encodeRecords(m.Records)}}
	case *transfer.Probe:
		out.Message = &peerpb.TransferMessage_Probe{Probe: padding[:]}
	case *transfer.ProbeReply:
		out.Message = &peerpb.TransferMessage_ProbeReply{ProbeReply: padding[:]}
	case *transfer.Links:
		out.Message = &peerpb.TransferMessage_Links{Links: encodeLinks(m)}
	case *transfer.Relay:
		out.Route, out.RouteBoot = encodeNodes(m.Route), uint64(m.Boot)
		e.content(out, m.Message)
	default:
		e.err = fmt.Errorf("transferrpc: no encoding for a %T", m)
	}
}

// introduce adds the rules of the entries to the message, but for those that the stream
// has carried before. The next check of a counter brings it back under its own rule.
func (e *encoder) introduce(entries []owner.Entry) {
	for i := range entries {
		rule := entries[i].Rule.WithoutNominal()
		if rule == e.last {
			continue
		}
		if _, known := e.rules[rule.ID()]; !known {
			if len(e.rules) >= maxRules {
				e.err = errTooManyRules
				return
			}
			e.rules[rule.ID()] = struct{}{}
			e.fresh = append(e.fresh, rule)
		}
		e.last = rule
	}
}

// hasCarried reports whether an earlier message has introduced the rule.
func (e *encoder) hasCarried(rule *algorithm.Rule) bool {
	_, known := e.rules[rule.WithoutNominal().ID()]
	return known
}

// forget takes back the rules of a message that is not sent.
func (e *encoder) forget() {
	for _, rule := range e.fresh {
		delete(e.rules, rule.ID())
	}
	e.mustTell = e.tells
	e.last = nil
}
