package live

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// formerRecord names the record of a cluster that has joined another. Its body is the time until
// which counters exist whose names were hashed with that cluster's naming key.
func formerRecord(seed uint64) rules.EntityName {
	return rules.EntityName{Kind: "former", Name: fmt.Sprintf("%016x", seed)}
}

// namesUntil reads that record. It returns the zero time if there is none. s.mu is held.
func (s *Store) namesUntil(seed uint64) time.Time {
	var until time.Time
	if err := json.Unmarshal(s.entries.Get(formerRecord(seed)).Body, &until); err != nil {
		return time.Time{}
	}
	return until
}

// KeepNames records that the naming key of the cluster with this seed is needed at least until the
// given time. The error is ErrNoRules, or that of the file.
func (r *Rules) KeepNames(seed uint64, until time.Time) error {
	if !r.begun.Load() {
		return ErrNoRules
	}
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	if !until.After(r.store.namesUntil(seed)) {
		return nil
	}
	return r.store.write(map[rules.EntityName][]byte{formerRecord(seed): asJSON(until.UTC())})
}

// FormerKeys returns the naming keys that are still needed at now, apart from the current one.
func (s *Store) FormerKeys(current [16]byte, now time.Time) [][16]byte {
	return each.Map(s.Naming(current, now).Former, func(f FormerKey) [16]byte { return f.Key })
}
