package live

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
)

// A counter record has the name of a tier or client, and lists its [renames.Former]s. Its kind
// is the entity's kind with this prefix. It is written together with the change that renames the
// counters, so every node has it, including one that restarts or joins weeks later.
const counterPrefix = "counter"

// counterRecords returns the records that have to be written when the changes lead to next. s.mu is held.
func (s *Store) counterRecords(changes map[rules.EntityName][]byte, next *rules.Set, now time.Time) map[rules.EntityName][]byte {
	records := map[rules.EntityName][]byte{}
	for _, name := range mayBeRenamed(changes, next) {
		if list, changed := s.Rules().FormerCountersAfter(name, &next.Table, now); changed {
			records[rules.EntityName{Kind: counterPrefix + name.Kind, Name: name.Name}] = asJSON(list)
		}
	}
	return records
}

// mayBeRenamed returns the tiers and clients whose counters the changes may give new names. A quota can follow the
// `counter` of another tier, so a change of one tier concerns all.
func mayBeRenamed(changes map[rules.EntityName][]byte, next *rules.Set) (names []rules.EntityName) {
	changesTier := false
	for name := range changes {
		changesTier = changesTier || name.Kind == rules.TierEntity
		if name.Kind == rules.ClientEntity {
			names = append(names, name)
		}
	}
	if !changesTier {
		return names
	}
	for _, tier := range next.Tiers() {
		names = append(names, rules.EntityName{Kind: rules.TierEntity, Name: tier})
	}
	return names
}

func isCounterRecord(name rules.EntityName) bool {
	return name.Kind == counterPrefix+rules.TierEntity || name.Kind == counterPrefix+rules.ClientEntity
}

// withCounterRecords returns set with the counter records among the entries. s.mu is held.
func (s *Store) withCounterRecords(set *rules.Set, entries []Entry, now time.Time) *rules.Set {
	changes := map[rules.EntityName][]renames.Former{}
	for _, e := range entries {
		if !isCounterRecord(e.Name) {
			continue
		}
		list := unexpired(e.Body, now)
		about, _ := entityOf(e.Name)
		changes[about] = list
		if len(list) == 0 {
			delete(s.counterExpiry, e.Name)
			continue
		}
		s.counterExpiry[e.Name] = nextExpiry(list, now)
	}
	if len(changes) == 0 {
		return set
	}
	return set.WithCounterHistory(changes, now)
}

// nextExpiry returns when the first of the former counters ends or can be forgotten. The list is not empty.
func nextExpiry(list []renames.Former, now time.Time) time.Time {
	var times []time.Time
	for _, f := range list {
		times = append(times, f.KeptUntil())
		if now.Before(f.Until) {
			times = append(times, f.Until)
		}
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// unexpired reads the body of a counter record, including the former counters that only billing still needs. A deleted
// or unreadable record lists nothing.
func unexpired(body []byte, now time.Time) []renames.Former {
	var list []renames.Former
	if json.Unmarshal(body, &list) != nil {
		return nil
	}
	return slices.DeleteFunc(list, func(f renames.Former) bool {
		return !now.Before(f.KeptUntil()) || len(f.From) == 0 || len(f.To) == 0
	})
}

// expireFormerCounters stops charging former names whose usage has expired.
func (s *Store) expireFormerCounters(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var due []Entry
	for record, expiry := range s.counterExpiry {
		if !now.Before(expiry) {
			due = append(due, s.entries.Get(record).Entry)
		}
	}
	s.setRules(s.withCounterRecords(s.Rules(), due, now))
}
