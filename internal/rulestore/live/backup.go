package live

import (
	"bytes"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/renames"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// Backup calls visit with everything that another cluster needs in order to apply the same limits: all entities, and
// the records of former counters. It returns ErrNoRules, or the first error of visit.
func (r *Rules) Backup(visit func(name rules.EntityName, body []byte) error) error {
	if r.provisional.Load() != nil {
		return ErrNoRules
	}
	set, records := r.store.withActiveCounterRecords()
	for name, body := range set.Entities() {
		if err := visit(name, body); err != nil {
			return err
		}
	}
	for name, body := range records {
		if err := visit(name, body); err != nil {
			return err
		}
	}
	return nil
}

// withActiveCounterRecords returns the rules, and the counter records that have not expired.
func (s *Store) withActiveCounterRecords() (*rules.Set, map[rules.EntityName][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	records := map[rules.EntityName][]byte{}
	for name := range s.counterExpiry {
		records[name] = s.entries.Get(name).Body
	}
	return s.Rules(), records
}

// CheckRestore returns the rules that [Rules.Restore] would lead to, and changes nothing. The error is a
// *[rules.Error], ErrFull or ErrNoRules.
func (r *Rules) CheckRestore(saved map[rules.EntityName][]byte, now time.Time) (*rules.Set, error) {
	if !r.begun.Load() {
		return nil, ErrNoRules
	}
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range saved {
		if !isRules(name) && !isCounterRecord(name) && !isRaise(name) {
			return nil, schema.Refusal("backup", "", "has an item of the kind %.32q, which this version does not know", name.Kind)
		}
	}
	changes := s.restoredEntities(saved, now)
	if len(changes) == 0 {
		return s.Rules(), nil
	}
	_, set, err := s.prepareRestore(changes)
	if err != nil {
		return nil, err
	}
	return set.WithListTablesOf(s.Rules()), nil
}

// Restore writes those results of [Rules.Backup] that differ from the active rules, and deletes nothing. It leaves
// out list entries that have expired, or that would shorten an active block. Call [Rules.CheckRestore] first.
func (r *Rules) Restore(saved map[rules.EntityName][]byte, now time.Time) (made []diff.Change, err error) {
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	changes := s.restoredEntities(saved, now)
	if len(changes) > 0 {
		before := s.Rules()
		written, set, err := s.prepareRestore(changes)
		if err != nil {
			return nil, err
		}
		if err := s.commitWrite(written, set); err != nil {
			return nil, err
		}
		made = append(changesBetween(before, s.Rules()), addedRaises(changes)...)
	}
	// The change of the entities may itself have written counter records, so these come second.
	_, err = s.change(s.restoredCounterRecords(saved, now))
	return made, err
}

// prepareRestore is like prepareWrite, for entities from a backup. s.mu is held.
func (s *Store) prepareRestore(changes map[rules.EntityName][]byte) ([]Entry, *rules.Set, error) {
	set, err := rules.WithSaved(withoutTables(s.Rules()), onlyRules(changes))
	if err != nil {
		return nil, nil, err
	}
	return s.prepareEntries(changes, set)
}

// Differences returns the sorted names of the entities that [Rules.Restore] would add, and of those that it would replace.
func (r *Rules) Differences(saved map[rules.EntityName][]byte, now time.Time) (added, replaced []rules.EntityName) {
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, body := range saved {
		switch {
		case !s.wouldRestore(name, body, now):
		case s.current(name).Body == nil:
			added = append(added, name)
		default:
			replaced = append(replaced, name)
		}
	}
	slices.SortFunc(added, schema.TiersFirst)
	slices.SortFunc(replaced, schema.TiersFirst)
	return added, replaced
}

// wouldRestore reports whether a restore writes a saved item as an entity. s.mu is held.
func (s *Store) wouldRestore(name rules.EntityName, body []byte, now time.Time) bool {
	if isRaise(name) {
		return s.wouldRestoreRaise(name, body, now)
	}
	current := s.current(name).Body
	return isRules(name) && !bytes.Equal(current, body) && !isOutdated(name, body, current, now)
}

// restoredEntities returns the changes that restore the entities. s.mu is held.
func (s *Store) restoredEntities(saved map[rules.EntityName][]byte, now time.Time) map[rules.EntityName][]byte {
	changes := map[rules.EntityName][]byte{}
	for name, body := range saved {
		if s.wouldRestore(name, body, now) {
			s.addPut(changes, name, body, false)
		}
	}
	return changes
}

// isOutdated reports whether a saved entity is a list entry that has expired, or that would shorten the current block.
func isOutdated(name rules.EntityName, saved, current []byte, now time.Time) bool {
	if !name.Kind.IsList() {
		return false
	}
	entry := listEntryOf(saved)
	return entry.Expired(now) || name.Kind == rules.BlockedEntity && current != nil && listEntryOf(current).Outlasts(entry)
}

// restoredCounterRecords returns the changes that add the saved former counters to the store's own. s.mu is held.
func (s *Store) restoredCounterRecords(saved map[rules.EntityName][]byte, now time.Time) map[rules.EntityName][]byte {
	changes := map[rules.EntityName][]byte{}
	for name, body := range saved {
		if !isCounterRecord(name) {
			continue
		}
		own := unexpired(s.entries.Get(name).Body, now)
		missing := slices.DeleteFunc(unexpired(body, now), func(f renames.Former) bool { return covers(own, f) })
		if len(missing) == 0 {
			continue
		}
		own = slices.DeleteFunc(own, func(f renames.Former) bool { return covers(missing, f) })
		changes[name] = asJSON(append(own, missing...))
	}
	return changes
}

// covers reports whether the list has the same former counter as f, for at least as long.
func covers(list []renames.Former, f renames.Former) bool {
	return slices.ContainsFunc(list, func(has renames.Former) bool {
		return bytes.Equal(has.From, f.From) && bytes.Equal(has.To, f.To) && !has.Until.Before(f.Until) && !has.Since.After(f.Since)
	})
}

// writeRecord writes a record, unless it already has this body. s.mu is held.
func (s *Store) writeRecord(name rules.EntityName, body []byte) error {
	if bytes.Equal(s.entries.Get(name).Body, body) {
		return nil
	}
	return s.write(map[rules.EntityName][]byte{name: body})
}

// HidesKeys reports whether the cluster stores hidden names, so that the readable keys in its rules are public.
func (r *Rules) HidesKeys() bool { return r.store.hiding.IsConverted() }

// WithStoredKeys returns the items of a backup from a cluster that did not hide its keys, with the names that new entries
// get here. If two items get one name, the item that already had that name stays.
func (r *Rules) WithStoredKeys(saved map[rules.EntityName][]byte) map[rules.EntityName][]byte {
	renamed := make(map[rules.EntityName][]byte, len(saved))
	for name, body := range saved {
		about, _ := entityOf(name)
		hidden, body := hiding.Entity(about, body, r.store.hiding.Stored)
		hidden.Kind = name.Kind
		if _, taken := saved[hidden]; !taken || hidden == name {
			renamed[hidden] = body
		}
	}
	return renamed
}
