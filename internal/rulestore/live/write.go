package live

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
	"github.com/ringlimit/ringlimit/internal/upgrade"
)

// Put writes an entity, and returns what it replaces: the zero Entry or a tombstone
// if there was nothing. The body is JSON as package rules reads it for the entity's
// kind. The error is package rules' for a bad body, ErrPrecondition, ErrFull, or
// that of the file; then nothing has changed.
func (s *Store) Put(name rules.EntityName, body []byte, p Precondition) (was, is Entry, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was = s.current(name)
	if err := p.check(was); err != nil {
		return Entry{}, Entry{}, err
	}
	if name.Kind == rules.TierEntity {
		is, err = s.putTier(name, body, was.Body, p.DryRun)
	} else {
		is, err = s.putWhole(name, body, p.DryRun)
	}
	if err != nil {
		return Entry{}, Entry{}, err
	}
	return was, is, nil
}

// putTier writes a tier. A single rule goes into current, the body that the tier has now. s.mu is held.
func (s *Store) putTier(name rules.EntityName, body, current []byte, dryRun bool) (Entry, error) {
	set, err := rules.WithTierChange(withoutTables(s.Rules()), name.Name, body, current)
	if err != nil {
		return Entry{}, err
	}
	canonical, _ := set.Entity(name)
	return s.writeChecked(name, map[rules.EntityName][]byte{name: canonical}, set, dryRun)
}

// putWhole replaces an entity that is not a tier. s.mu is held.
func (s *Store) putWhole(name rules.EntityName, body []byte, dryRun bool) (Entry, error) {
	canonical, err := parse(name, body)
	if err != nil {
		return Entry{}, err
	}
	changes := map[rules.EntityName][]byte{}
	s.addPut(changes, name, canonical, true)
	return s.writeEntity(name, changes, dryRun)
}

// writeEntity writes the changes of one entity, unless this is a dry run, and returns the resulting entry. s.mu is held.
func (s *Store) writeEntity(name rules.EntityName, changes map[rules.EntityName][]byte, dryRun bool) (Entry, error) {
	set, err := s.checkedRules(changes)
	if err != nil {
		return Entry{}, err
	}
	return s.writeChecked(name, changes, set, dryRun)
}

// writeChecked is the part of writeEntity that follows the checks of package rules. s.mu is held.
func (s *Store) writeChecked(name rules.EntityName, changes map[rules.EntityName][]byte, set *rules.Set, dryRun bool) (Entry, error) {
	written, set, err := s.prepareEntries(changes, set)
	if err != nil {
		return Entry{}, err
	}
	if !dryRun {
		err := s.commitWrite(written, set)
		return s.current(name), err
	}
	body := changes[name]
	_, hidesRow := changes[fileRecord(name)]
	if row, isRow := s.visibleRow(name); isRow && !hidesRow {
		body = endingLater(body, row)
	}
	return Entry{Name: name, Version: Version{Count: s.nextCount(), Node: s.node}, Body: body}, nil
}

// parse returns the canonical form of a whole entity.
func parse(name rules.EntityName, body []byte) ([]byte, error) {
	switch name.Kind {
	case rules.TierEntity:
		return schema.CanonicalTier(name.Name, body, nil)
	case rules.ClientEntity, rules.AccountEntity, rules.DomainEntity, rules.BlockedEntity, rules.ExemptEntity:
		return schema.CanonicalBody(name, body)
	case rules.RegionsEntity:
		return schema.CanonicalBody(rules.EntityName{Kind: name.Kind, Name: rules.RegionList}, body)
	}
	return nil, fmt.Errorf("%s: there is no such kind", name)
}

// Delete deletes an entity, and returns what was there and the tombstone. If a list still has
// the entry from the rule file, it returns that entry in place of the tombstone. Deleting that one
// next takes its entity tag; see isCommandDeleted. The bans of published lists stay. The error is ErrNotFound,
// ErrPrecondition, ErrInUse or that of the file; then nothing has changed.
func (s *Store) Delete(name rules.EntityName, p Precondition) (was, is Entry, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was = s.current(name)
	if was.Body == nil {
		return Entry{}, Entry{}, ErrNotFound
	}
	if !p.NamesVersion() && s.isCommandDeleted(name) || s.isLeftToLists(name, p, time.Now()) {
		return Entry{}, Entry{}, ErrNotFound
	}
	if name.Kind == rules.TierEntity && hasMembers(s.Rules(), name.Name) {
		return Entry{}, Entry{}, ErrInUse
	}
	if err := p.check(was); err != nil { // last; see RFC 9110, section 13.2.1
		return Entry{}, Entry{}, err
	}
	is, err = s.writeEntity(name, s.deletionOf(name, time.Now()), p.DryRun)
	if err != nil {
		return Entry{}, Entry{}, err
	}
	return was, is, nil
}

// hasMembers reports whether any client or account is in the tier.
func hasMembers(set *rules.Set, tier string) bool { return set.Clients(tier)+set.Accounts(tier) > 0 }

// Differs says whether set has an entity that is not the store's.
func (s *Store) Differs(set *rules.Set) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, body := range set.Entities() {
		if !bytes.Equal(s.current(name).Body, body) {
			return true
		}
	}
	return false
}

// write stamps changes as one, all or none; records may be among them. s.mu is held.
func (s *Store) write(changes map[rules.EntityName][]byte) error {
	written, set, err := s.prepareWrite(changes)
	if err != nil {
		return err
	}
	return s.commitWrite(written, set)
}

// commitWrite stores the results of prepareWrite. s.mu is held.
func (s *Store) commitWrite(written []Entry, set *rules.Set) error {
	if err := s.save(written); err != nil {
		return err
	}
	s.install(written, set)
	s.writes.Add(uint64(len(written)))
	return nil
}

// prepareWrite checks changes, and returns their entries and the rules that they lead to. s.mu is held.
func (s *Store) prepareWrite(changes map[rules.EntityName][]byte) ([]Entry, *rules.Set, error) {
	set, err := s.checkedRules(changes)
	if err != nil {
		return nil, nil, err
	}
	return s.prepareEntries(changes, set)
}

// checkedRules has package rules check the changes, and returns the rules that they lead to. It needs no lock.
func (s *Store) checkedRules(changes map[rules.EntityName][]byte) (*rules.Set, error) {
	s.hideDomainValues(changes)
	return withoutTables(s.Rules()).With(onlyRules(changes))
}

// prepareEntries is the part of prepareWrite that follows the checks of package rules. s.mu is held.
func (s *Store) prepareEntries(changes map[rules.EntityName][]byte, set *rules.Set) ([]Entry, *rules.Set, error) {
	if err := s.checkListSizes(set, changes); err != nil {
		return nil, nil, err
	}
	version := Version{Count: s.nextCount(), Node: s.node}
	now := time.Now()
	all := s.counterRecords(changes, set, now)
	maps.Copy(all, changes)
	if err := s.checkSupported(changes); err != nil {
		return nil, nil, err
	}
	if err := s.checkRaises(changes, now); err != nil {
		return nil, nil, err
	}
	written := make([]Entry, 0, len(all)+1)
	for name, body := range all {
		e := Entry{Name: name, Version: version, Body: body}
		if body == nil && isForgettable(name, changes) {
			e = withDeletionDate(e, now)
		}
		if err := e.Check(); err != nil {
			return nil, nil, err
		}
		if err := upgrade.CheckPacked(name, body); err != nil {
			return nil, nil, err
		}
		written = append(written, e)
	}
	written = s.withPublicRecords(written)
	if version.Count > maxCount || !s.hasRoomFor(written, now) {
		return nil, nil, ErrFull
	}
	// The writer record comes last, so that it never keeps a full store from getting smaller.
	return s.withWriterRecord(written, version), set, nil
}

// Initialize makes set the rules of a store that has never held any, and reports whether
// it was one. A store that does not know its cluster begins one, with what b says. The error is that of a file
// that cannot be written; what was initialized is in force all the same.
func (s *Store) Initialize(set *rules.Set, b Birth) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var initial []Entry
	if s.unborn(b) {
		initial = append(initial, newCluster(b))
	}
	began, inForce := s.held == 0, s.Rules()
	if began {
		set = withStorableTables(set)
		for name, text := range tableTexts(set) {
			initial = append(initial, initialEntry(fileRecord(name), text))
		}
		set = withoutTables(set)
		inForce = set
		if _, tracked := s.entries.Find(trackedRecord); !tracked {
			initial = append(initial, initialEntry(trackedRecord, asJSON(true)))
		}
		initial = s.withPublicRecords(appendInitial(initial, set))
	}
	if len(initial) == 0 {
		return began, nil
	}
	err := s.save(initial)
	s.install(initial, inForce)
	return began, err
}

// appendInitial appends the entry and the file record of each entity of the initial rules.
func appendInitial(entries []Entry, set *rules.Set) []Entry {
	count := 0
	for range namesIn(set) {
		count++
	}
	entries = slices.Grow(entries, 2*count)
	var record Entry
	for name, body := range set.Entities() {
		e := initialEntry(name, body)
		// Both have one version, so if nodes begin with different rules, both come from the same node.
		record = replicated.Share(Entry{Name: fileRecord(name), Version: e.Version, Body: textSum(body)}, record)
		entries = append(entries, e, record)
	}
	return entries
}

// onlyRules is changes without those of records.
func onlyRules(changes map[rules.EntityName][]byte) map[rules.EntityName][]byte {
	only := make(map[rules.EntityName][]byte, len(changes))
	for name, body := range changes {
		if isRules(name) {
			only[name] = body
		}
	}
	return only
}
