package live

import (
	"encoding/json"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// RaisesForBackup returns the raises that have not ended, sorted by name. To restore them, pass their entities to
// [Rules.Restore].
func (r *Rules) RaisesForBackup(now time.Time) (active []rules.Raise) {
	for _, raise := range r.store.Rules().Raises().All() {
		if !raise.Expired(now) {
			active = append(active, raise)
		}
	}
	sort.Slice(active, func(i, j int) bool { return active[i].Name() < active[j].Name() })
	return active
}

// wouldRestoreRaise reports whether a restore writes a saved raise. It never replaces an active raise, which is
// somebody's later decision. s.mu is held.
func (s *Store) wouldRestoreRaise(name rules.EntityName, body []byte, now time.Time) bool {
	var saved rules.Raise
	return json.Unmarshal(body, &saved) == nil && !saved.Expired(now) && s.activeRaise(name, now).Body == nil
}

// addedRaises describes the raises among the changes of a restore, sorted by name.
func addedRaises(changes map[rules.EntityName][]byte) (added []diff.Change) {
	for name, body := range changes {
		if isRaise(name) {
			added = append(added, diff.Change{Entity: name, To: string(body)})
		}
	}
	sort.Slice(added, func(i, j int) bool { return added[i].Entity.Name < added[j].Entity.Name })
	return added
}
