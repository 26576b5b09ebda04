package holdrpc

import (
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// EncodeHandoff returns one message of a hand-off.
func EncodeHandoff(h *hold.Handoff) *peerpb.HoldHandoff {
	m := &peerpb.HoldHandoff{Holder: h.Requester, Run: h.Run}
	indexes := map[*algorithm.Rule]uint32{}
	indexOf := func(r *algorithm.Rule) uint32 {
		index, known := indexes[r]
		if !known {
			index = uint32(len(m.Rules))
			indexes[r] = index
			m.Rules = append(m.Rules, &peerpb.HoldHandoff_Rule{Spec: algorithm.EncodeSpec(r.WithoutNominal().Spec), Tier: []byte(r.Tier), Name: []byte(r.Name)})
		}
		return index
	}
	for _, k := range h.Holds {
		kept := &peerpb.HoldHandoff_Hold{Id: []byte(k.ID), Ttl: int64(k.TTL), Settled: k.Settled}
		for _, p := range k.Parts {
			kept.Parts = append(kept.Parts, encodePart(&p, indexOf(p.Rule)))
		}
		m.Holds = append(m.Holds, kept)
	}
	return m
}

func encodePart(p *hold.Part, rule uint32) *peerpb.HoldHandoff_Part {
	m := &peerpb.HoldHandoff_Part{
		Serial:  p.Serial,
		Counter: p.Counter,
		Rule:    rule,
		Units:   p.Units,
		Cost:    p.Cost,
		Weight:  uint32(p.Weight),
		Age:     int64(p.Age),
		Settled: p.Settled,
		Charge:  p.Charge,
	}
	if p.Refund != hold.NoRefund {
		m.Cost = 0
		m.Refund = p.Cost
		m.Unconfirmed = p.Refund == hold.Unconfirmed
	}
	return m
}

// HandoffDecoder collects the messages of a hand-off. The zero value is ready to use.
type HandoffDecoder struct {
	Handoff hold.Handoff

	rules map[ruleKey]*algorithm.Rule // so that all messages share their rules
}

type ruleKey struct{ spec, tier, name string }

var errBadPart = errors.New("holds: a hold that is handed off has an invalid counter, rule or amount")

// Add adds the holds of a message to d.Handoff.
func (d *HandoffDecoder) Add(m *peerpb.HoldHandoff) error {
	var rules []*algorithm.Rule
	for _, encoded := range m.GetRules() {
		rule, err := d.rule(encoded)
		if err != nil {
			return err
		}
		rules = append(rules, rule)
	}
	d.Handoff.Requester = m.GetHolder()
	d.Handoff.Run = m.GetRun()
	for _, encoded := range m.GetHolds() {
		kept := hold.Kept{
			ID:      string(encoded.GetId()),
			TTL:     min(time.Duration(encoded.GetTtl()), requests.MaxHoldTTL),
			Settled: encoded.GetSettled(),
		}
		for _, p := range encoded.GetParts() {
			part, err := decodePart(p, rules)
			if err != nil {
				return err
			}
			kept.Parts = append(kept.Parts, part)
		}
		d.Handoff.Holds = append(d.Handoff.Holds, kept)
	}
	return nil
}

func (d *HandoffDecoder) rule(m *peerpb.HoldHandoff_Rule) (*algorithm.Rule, error) {
	key := ruleKey{string(m.GetSpec()), string(m.GetTier()), string(m.GetName())}
	if rule := d.rules[key]; rule != nil {
		return rule, nil
	}
	rule, err := algorithm.ParseRule(m.GetSpec())
	if err != nil {
		return nil, err
	}
	rule.Tier = key.tier
	rule.Name = key.name
	if d.rules == nil {
		d.rules = map[ruleKey]*algorithm.Rule{}
	}
	d.rules[key] = rule
	return rule, nil
}

func decodePart(m *peerpb.HoldHandoff_Part, rules []*algorithm.Rule) (hold.Part, error) {
	switch {
	case len(m.GetCounter()) == 0 || len(m.GetCounter()) > owner.MaxName,
		uint64(m.GetRule()) >= uint64(len(rules)),
		m.GetUnits() < 1 || m.GetUnits() > limit.MaxCost,
		m.GetCost() < 0 || m.GetCost() > limit.MaxCost,
		m.GetRefund() < 0 || m.GetRefund() > limit.MaxCost,
		m.GetRefund() > 0 && (!m.GetCharge() || !m.GetSettled()),
		m.GetAge() < 0:
		return hold.Part{}, errBadPart
	}
	part := hold.Part{
		Serial:  m.GetSerial(),
		Counter: m.GetCounter(),
		Rule:    rules[m.GetRule()],
		Units:   m.GetUnits(),
		Cost:    m.GetCost(),
		Weight:  algorithm.Weight(m.GetWeight()),
		Age:     min(time.Duration(m.GetAge()), maxAge),
		Settled: m.GetSettled(),
		Charge:  m.GetCharge(),
	}
	if m.GetRefund() > 0 {
		part.Cost = m.GetRefund()
		part.Refund = hold.Confirmed
	}
	if m.GetRefund() > 0 && m.GetUnconfirmed() {
		part.Refund = hold.Unconfirmed
	}
	return part, nil
}
