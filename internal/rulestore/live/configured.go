package live

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"maps"
	"slices"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/membership"
)

// configured is the rules that a node was configured with, by a rule file or by a program.
type configured struct {
	set     *rules.Set
	file    uint64                      // for membership.RulesSummary
	rest    *rules.Set                  // set without its tables
	tables  map[rules.EntityName][]byte // see tableTexts
	records int                         // how many file records the rules have
}

func newConfigured(set *rules.Set) *configured {
	set = withStorableTables(set)
	c := &configured{set: set, file: membership.NoRuleFile, rest: withoutTables(set), tables: tableTexts(set)}
	c.records = len(c.tables) + c.rest.Lists().Len(rules.BlockedEntity) + c.rest.Lists().Len(rules.ExemptEntity)
	all := sha256.New()
	var text []byte
	for name, body := range set.WithWideHosts().Entities() { // so that all versions get the same sum
		if !name.Kind.IsList() {
			c.records++
		}
		text = append(text[:0], name.Kind...)
		text = binary.AppendUvarint(text, uint64(len(name.Name)))
		text = append(text, name.Name...)
		text = append(text, textSum(body)...)
		all.Write(text)
	}
	if !c.none() {
		c.file = max(binary.LittleEndian.Uint64(all.Sum(nil)), membership.FirstFileSum)
	}
	return c
}

// said returns the body that an entity's file record has once the rules are applied, or nil. It is computed on
// each call, because a map of all would be as large as the rules.
func (c *configured) said(name rules.EntityName) []byte {
	if text, isTable := c.tables[name]; isTable {
		return text
	}
	if body, ok := c.rest.Entity(name); ok {
		return textSum(body)
	}
	return nil
}

// allSaid yields each entity for which said returns a body, and that body.
func (c *configured) allSaid(yield func(rules.EntityName, []byte) bool) {
	for name, body := range c.rest.Entities() {
		if !yield(name, textSum(body)) {
			return
		}
	}
	maps.All(c.tables)(yield)
}

func (c *configured) equal(other *configured) bool {
	if c.records != other.records {
		return false
	}
	for name, said := range c.allSaid {
		if !bytes.Equal(said, other.said(name)) {
			return false
		}
	}
	return true
}

// setOwnFile tells the store which rules its node is configured with; see fileBody.
func (s *Store) setOwnFile(set *rules.Set) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ownFile = set
}

// ownRules returns what setOwnFile was given, with the names that the store has for its keys.
func (s *Store) ownRules() *rules.Set {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ownFile
}

// none says whether the node has no rules of its own. That is no wish to have all deleted.
func (c *configured) none() bool { return c.records == 0 }

// onlyDomains says whether the rules are those of a folder or a control plane. Their users expect in force
// what those say, as Envoy's service has it: the last domain goes like any other.
func (c *configured) onlyDomains() bool { return len(c.set.Domains()) == c.records }

// applied says whether all that c has was applied already, as far as it can be. If not, it may be
// in force all the same, and only the records are missing. The digest is that of the records.
func (s *Store) applied(c *configured) (all, inForce bool, records uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// The first three returns are shortcuts, because there may be many clients and list entries.
	if s.entries.Len() == 0 && !c.none() {
		return false, false, s.records
	}
	_, tracked := s.entries.Find(trackedRecord)
	names := s.unappliedOf(c)
	differs := func(name rules.EntityName) bool { return !s.isActive(c, name) }
	if slices.ContainsFunc(names, func(name rules.EntityName) bool { return name.Kind.IsCustomer() && differs(name) }) {
		return false, false, s.records
	}
	if slices.ContainsFunc(names, func(name rules.EntityName) bool { return name.Kind.IsList() }) {
		return false, !slices.ContainsFunc(names, differs), s.records
	}
	changes := s.changedBy(c, nil)
	inForce = true
	for name, body := range onlyRules(changes) {
		inForce = inForce && bytes.Equal(body, s.entries.Get(name).Body)
	}
	return tracked && len(changes) == 0, inForce, s.records
}

// unapplied caches the result of unappliedOf. Changes by the API leave the file records alone, so they
// do not cause another search.
type unapplied struct {
	of      *configured
	records uint64
	names   []rules.EntityName
}

// unappliedOf returns the entities whose file records differ from c. s.mu is held.
func (s *Store) unappliedOf(c *configured) []rules.EntityName {
	if s.unapplied.of == c && s.unapplied.records == s.records {
		return s.unapplied.names
	}
	var names []rules.EntityName
	for name, said := range c.allSaid {
		if !bytes.Equal(s.entries.Get(fileRecord(name)).Body, said) {
			names = append(names, name)
		}
	}
	for record, e := range s.entries.All {
		name, isFileRecord := recorded(record)
		if isFileRecord && e.Body != nil && c.said(name) == nil && !s.isLiftedRow(c, name) {
			names = append(names, name)
		}
	}
	s.unapplied = unapplied{c, s.records, names}
	return names
}

// tracks says whether it is known what was applied to each entity; see trackedRecord.
func (s *Store) tracks() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, tracked := s.entries.Find(trackedRecord)
	return tracked
}

// applyConfigured writes what c has changed since configured rules were last applied to each entity:
// what is new or another text, and the deletion of what is not there any more. What others
// have written since then stays, unless c changes that very entity. If c only takes the place
// of was on one node, it is what differs between those two.
//
// A tier that is to be deleted and has clients stays until it has none.
func (s *Store) applyConfigured(c, was *configured) ([]diff.Change, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.none() && (was == nil || !was.onlyDomains()) {
		return nil, nil
	}
	s.unapplied = unapplied{} // a command may have lifted an entry since
	if was == nil {
		if err := s.track(c); err != nil {
			return nil, err
		}
	}
	return s.change(s.changedBy(c, was))
}

// changedBy is the writes by which the rules follow c, records included. s.mu is held.
func (s *Store) changedBy(c, was *configured) map[rules.EntityName][]byte {
	changes := map[rules.EntityName][]byte{}
	converted := s.convertedLists(c, was)
	for _, name := range s.unappliedOf(c) {
		said := c.said(name) // nil means to delete the entity
		if was != nil && bytes.Equal(was.said(name), said) && sameListEntry(name, was.set, c.set) && !converted[name.Kind] {
			continue
		}
		if name.Kind.IsList() {
			s.addConfiguredEntry(changes, c, name)
			continue
		}
		changes[fileRecord(name)] = said
		if said != nil || s.entries.Get(name).Body != nil {
			changes[name], _ = c.set.Entity(name)
		}
		if said != nil && name.Kind == rules.ClientEntity {
			s.replaceHashedEntry(changes, c, name)
		}
	}
	if was != nil {
		s.keepOtherRows(changes, was.set, c.set)
	}
	s.addTiersNeeded(c, changes)
	s.keepTiersInUse(changes)
	return changes
}

// replaceHashedEntry deletes the entry that the admin API has stored under the hash of a client's key, because the
// configured rules now write that client. The hashed entry would otherwise hide their entry. s.mu is held.
func (s *Store) replaceHashedEntry(changes map[rules.EntityName][]byte, c *configured, client rules.EntityName) {
	hashed := s.Rules().EntryOf(client.Name)
	if hashed != client && c.said(hashed) == nil {
		changes[hashed] = nil
	}
}

// addTiersNeeded adds the tiers of changed clients and accounts that somebody has deleted meanwhile.
// s.mu is held.
func (s *Store) addTiersNeeded(c *configured, changes map[rules.EntityName][]byte) {
	for name, body := range onlyRules(changes) {
		var client struct{ Tier string }
		if !name.Kind.IsCustomer() || body == nil || json.Unmarshal(body, &client) != nil {
			continue
		}
		tier := rules.EntityName{Kind: rules.TierEntity, Name: client.Tier}
		if text, ok := c.set.Entity(tier); ok && s.entries.Get(tier).Body == nil {
			changes[tier], changes[fileRecord(tier)] = text, c.said(tier)
		}
	}
}

// keepTiersInUse takes the deletions out of changes that would leave clients without their
// tier. s.mu is held.
func (s *Store) keepTiersInUse(changes map[rules.EntityName][]byte) {
	leaving := map[string]bool{}
	for name, body := range changes {
		if name.Kind == rules.TierEntity && body == nil {
			leaving[name.Name] = true
		}
	}
	if len(leaving) == 0 {
		return
	}
	rest := onlyRules(changes)
	for tier := range leaving {
		delete(rest, rules.EntityName{Kind: rules.TierEntity, Name: tier})
	}
	next, _ := withoutTables(s.Rules()).WithLenient(rest)
	for tier := range leaving {
		if name := (rules.EntityName{Kind: rules.TierEntity, Name: tier}); hasMembers(next, tier) {
			delete(changes, name)
			delete(changes, fileRecord(name))
		}
	}
}

// track begins the records of a cluster that has none, as one has that an earlier version
// began. Nobody knows which texts were applied to its rules last; c's are taken for them, so
// that nothing is changed that somebody may have written since. s.mu is held.
func (s *Store) track(c *configured) error {
	if _, tracked := s.entries.Find(trackedRecord); tracked {
		return nil
	}
	records := []Entry{initialEntry(trackedRecord, asJSON(true))}
	for name, said := range c.allSaid {
		if _, known := s.entries.Find(fileRecord(name)); !known {
			records = append(records, initialEntry(fileRecord(name), said))
		}
	}
	err := s.save(records)
	if err == nil {
		s.install(records, s.Rules())
	}
	return err
}

// change writes changes, and returns those of the rules in force; one of an entity that this
// version could not read is from its whole body. s.mu is held.
func (s *Store) change(changes map[rules.EntityName][]byte) ([]diff.Change, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	before, was := s.Rules(), make(map[rules.EntityName][]byte, len(changes))
	for name := range changes {
		was[name] = s.entries.Get(name).Body
	}
	if err := s.write(changes); err != nil {
		return nil, err
	}
	made := changesBetween(before, s.Rules())
	for i, c := range made {
		if c.Rule == "" && c.Field == "" && c.From == "" {
			made[i].From = string(was[c.Entity]) // what could not be read was there all the same
		}
	}
	return made, nil
}
