package live

import (
	"maps"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// PutAll replaces several entities in one write, and returns what has changed. Each body is a whole entity, and a ban
// counts as made by hand. The entities are checked together, so one may need another. The errors are those of
// [Rules.Put]; then nothing has changed. A dry run only compiles the result, without the lock, so that
// it holds up no write. It does not check whether the store has room.
func (r *Rules) PutAll(bodies map[rules.EntityName][]byte, dryRun bool) ([]diff.Change, error) {
	if r.provisional.Load() != nil {
		return nil, ErrNoRules
	}
	canonical, err := parseAll(bodies)
	if err != nil {
		return nil, err
	}
	s := r.store
	if dryRun {
		_, err := s.checkedRules(canonical)
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(s.changesForPuts(canonical))
}

// parseAll returns the canonical form of each body, or the error of the first invalid one.
func parseAll(bodies map[rules.EntityName][]byte) (canonical map[rules.EntityName][]byte, err error) {
	canonical = make(map[rules.EntityName][]byte, len(bodies))
	for _, name := range schema.SortedNames(maps.Keys(bodies)) {
		canonical[name], err = parse(name, bodies[name])
		if err != nil {
			return nil, err
		}
	}
	return canonical, nil
}

// changesForPuts returns the entities together with the command records of their list entries. s.mu is held.
func (s *Store) changesForPuts(canonical map[rules.EntityName][]byte) map[rules.EntityName][]byte {
	batch := &blockBatch{store: s, changes: map[rules.EntityName][]byte{}}
	batch.isLarge = s.entries.Len()+len(canonical) >= maxRecordedEntries
	for name, body := range canonical {
		if name.Kind.IsList() {
			batch.set(name, s.withCommand(name, body, true))
		} else {
			batch.changes[name] = body
		}
	}
	return batch.changes
}
