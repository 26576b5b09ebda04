package live

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// A counterNamesRecord has an id of the cluster as its name, and says under which names nodes of 0.9.0 count there. Without
// the record they use the names of 0.8.0, unless the cluster record says that the cluster has never had those.
const counterNamesRecord rules.EntityKind = "counternames"

// CounterNames is the body of a counterNamesRecord.
type CounterNames string

const (
	// BothNames makes nodes of 0.9.0 count under the old and the current names, until they have converted their counters.
	BothNames CounterNames = `"converting"`
	// CurrentNames makes them count under the current names only.
	CurrentNames CounterNames = `"converted"`
)

func counterNamesOf(id string) rules.EntityName {
	return rules.EntityName{Kind: counterNamesRecord, Name: id}
}

// HasOldNames reports whether a member of 0.9.0 would count under the names of 0.8.0. It is one atomic load.
func (s *Store) HasOldNames() bool { return s.hasOldNames.Load() }

// noteCounterNames updates the result of HasOldNames. s.mu is held.
func (s *Store) noteCounterNames(changed []Entry) {
	affectsNames := func(e Entry) bool { return e.Name.Kind == clusterRecord || e.Name.Kind == counterNamesRecord }
	if slices.ContainsFunc(changed, affectsNames) {
		s.hasOldNames.Store(slices.ContainsFunc(s.clusters(), s.isUnconverted))
	}
}

// isUnconverted is HasOldNames for one id of the cluster. s.mu is held.
func (s *Store) isUnconverted(id string) bool {
	body := s.entries.Get(counterNamesOf(id)).Body
	if body != nil {
		return !bytes.Equal(body, []byte(CurrentNames))
	}
	var birth birthJSON
	err := json.Unmarshal(s.entries.Get(clusterOf(id)).Body, &birth)
	return err != nil || !birth.Converted
}

// RecordCounterNames writes the record for each id of the cluster that has old names. The error is that of the file.
func (s *Store) RecordCounterNames(names CounterNames) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range s.clusters() {
		if !s.isUnconverted(id) {
			continue
		}
		if err := s.writeRecord(counterNamesOf(id), []byte(names)); err != nil {
			return err
		}
	}
	return nil
}
