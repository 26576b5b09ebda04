// Package holdrpc is internal machinery that encodes holds, for hand-overs and for the reports of their requesters.
//
// This package carries no promise of compatibility.
package holdrpc

import (
	"errors"
	"time"

	"github.com/ringlimit/ringlimit/forward/peerrpc/peerpb"
	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// MaxBytes bounds the holds of one partition in a message: some 200,000.
const MaxBytes = 8 << 20

const (
	holdBytes = 40 // at most
	maxRules  = 1024
)

// Encode returns as many of the holds as have room, and whether that is all.
func Encode(holds []owner.Hold) (_ *peerpb.Holds, whole bool) {
	m, bytes := new(peerpb.Holds), 0
	counters, rules := map[owner.ID]uint32{}, map[algorithm.RuleID]uint32{}
	for i := range holds {
		h := &holds[i]
		if bytes += holdBytes; bytes > MaxBytes || len(rules) == maxRules {
			return m, false
		}
		counter, known := counters[h.ID]
		if !known && h.State != owner.Settled {
			rule, known := rules[h.Rule.ID()]
			if !known {
				rule, m.Rules = uint32(len(m.Rules)), append(m.Rules, algorithm.EncodeSpec(h.Rule.WithoutNominal().Spec))
				rules[h.Rule.ID()], bytes = rule, bytes+algorithm.MaxSpecBytes
			}
			counter, m.Counters, m.CounterRules = uint32(len(m.Counters)), append(m.Counters, h.Name), append(m.CounterRules, rule)
			counters[h.ID], bytes = counter, bytes+len(h.Name)+8
		}
		m.Holders, m.Serials, m.States = append(m.Holders, h.Requester), append(m.Serials, h.Serial), append(m.States, uint32(h.State))
		m.HoldCounters, m.Units, m.Ages = append(m.HoldCounters, counter), append(m.Units, h.Units), append(m.Ages, int64(h.Age))
	}
	return m, true
}

var errBadHolds = errors.New("holds: the columns differ in length or contain invalid values")

// Locate says where a counter lies.
type Locate func(counter []byte) (id owner.ID, partition int)

// Decode reads the holds of a partition. It leaves out those of counters that lie elsewhere, as they do for a
// while when two clusters have met.
func Decode(m *peerpb.Holds, partition int, locate Locate) ([]owner.Hold, error) {
	n := len(m.GetSerials())
	for _, column := range []int{len(m.GetHolders()), len(m.GetStates()), len(m.GetHoldCounters()), len(m.GetUnits()), len(m.GetAges())} {
		if column != n {
			return nil, errBadHolds
		}
	}
	counters, err := decodeCounters(m, partition, locate)
	if err != nil {
		return nil, err
	}
	holds := make([]owner.Hold, 0, n)
	for i := range n {
		var h owner.Hold
		switch counter, units := m.HoldCounters[i], m.Units[i]; {
		case m.States[i] == uint32(owner.Settled):
		case m.States[i] > uint32(owner.Settled) || uint64(counter) >= uint64(len(counters)) || units < 1 || units > limit.MaxCost || m.Ages[i] < 0:
			return nil, errBadHolds
		case counters[counter].Rule == nil:
			continue
		default:
			h = counters[counter]
			h.Units, h.Age = units, min(time.Duration(m.Ages[i]), maxAge)
		}
		h.Requester, h.Serial, h.State = m.Holders[i], m.Serials[i], owner.HoldState(m.States[i])
		holds = append(holds, h)
	}
	return holds, nil
}

// maxAge keeps the beginning of a hold after 1970.
const maxAge = 10 * 365 * 24 * time.Hour

// decodeCounters returns a Hold with the ID, Name and Rule of each counter; an empty one if it lies elsewhere.
func decodeCounters(m *peerpb.Holds, partition int, locate Locate) ([]owner.Hold, error) {
	if len(m.GetRules()) > maxRules || len(m.GetCounters()) != len(m.GetCounterRules()) {
		return nil, errBadHolds
	}
	rules := make([]*algorithm.Rule, len(m.GetRules()))
	for i, text := range m.GetRules() {
		rule, err := algorithm.ParseRule(text)
		if err != nil {
			return nil, err
		}
		rules[i] = rule
	}
	counters := make([]owner.Hold, len(m.GetCounters()))
	for i, name := range m.GetCounters() {
		if len(name) == 0 || len(name) > owner.MaxName || uint64(m.CounterRules[i]) >= uint64(len(rules)) {
			return nil, errBadHolds
		}
		if id, p := locate(name); p == partition {
			counters[i] = owner.Hold{ID: id, Name: name, Rule: rules[m.CounterRules[i]]}
		}
	}
	return counters, nil
}
