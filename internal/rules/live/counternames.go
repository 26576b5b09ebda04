package live

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/countername"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/level"
)

// A counterNamesRecord has an id of the cluster as its name, and says how far the counters of that cluster have been
// converted. Each id has its own record, so that a merge with an unconverted cluster starts the conversion again. A
// cluster that has never had legacy names says so in its cluster record instead.
const counterNamesRecord rules.EntityKind = "counternames"

var (
	convertingBody = asJSON("converting")
	convertedBody  = asJSON("converted")
)

func counterNamesOf(id string) rules.EntityName {
	return rules.EntityName{Kind: counterNamesRecord, Name: id}
}

// CounterPhase returns the phase that the records have, which is never [countername.Mixed]. It returns false if the
// store has no record of a cluster yet. It is one atomic load.
func (s *Store) CounterPhase() (countername.Phase, bool) {
	phase := s.counterPhase.Load()
	if phase == nil {
		return countername.LegacyOnly, false
	}
	return *phase, true
}

// noteCounterPhase updates the result of CounterPhase. s.mu is held.
func (s *Store) noteCounterPhase(changed []Entry) {
	affectsPhase := func(e Entry) bool { return e.Name.Kind == clusterRecord || e.Name.Kind == counterNamesRecord }
	if !slices.ContainsFunc(changed, affectsPhase) {
		return
	}
	var all *countername.Phase
	for _, id := range s.clusters() {
		phase := s.counterPhaseOf(id)
		if all != nil && *all != phase {
			phase = countername.Converting
		}
		all = &phase
	}
	s.counterPhase.Store(all)
}

// counterPhaseOf returns the phase of one id of the cluster. s.mu is held.
func (s *Store) counterPhaseOf(id string) countername.Phase {
	if body := s.entries.Get(counterNamesOf(id)).Body; body != nil {
		if bytes.Equal(body, convertedBody) {
			return countername.Converted
		}
		return countername.Converting
	}
	var birth birthJSON
	if json.Unmarshal(s.entries.Get(clusterOf(id)).Body, &birth) == nil && birth.Converted {
		return countername.Converted
	}
	return countername.LegacyOnly
}

// beginsConverted reports whether a new id of the cluster has no counters with legacy names. s.mu is held.
func (s *Store) beginsConverted() bool {
	isOlder := func(m membership.Member) bool { return !level.Has(m.Level, level.HiddenKeys) }
	if s.peers != nil && (slices.ContainsFunc(s.peers.Others(), isOlder) || isOlder(s.peers.Self())) {
		return false
	}
	if phase, known := s.CounterPhase(); known {
		return phase == countername.Converted
	}
	return s.held == 0
}

// SetCounterPhase records Converting or Converted for these ids of the cluster. The error is ErrNoRules, or that of
// the file.
func (r *Rules) SetCounterPhase(ids []string, phase countername.Phase) error {
	if !r.begun.Load() {
		return ErrNoRules
	}
	body := convertingBody
	if phase == countername.Converted {
		body = convertedBody
	}
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids {
		if err := s.writeRecord(counterNamesOf(id), body); err != nil {
			return err
		}
	}
	return nil
}
