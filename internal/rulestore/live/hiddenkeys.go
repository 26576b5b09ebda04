package live

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// A store that has the conversion record keeps keys under their hidden names. When it gets the record, it renames its
// own entries, and from then on it renames what other nodes send. A renamed entry keeps its version, so all stores
// arrive at the same entries without a write, and a node that was away cannot bring a readable key back.
var conversionRecord = rules.EntityName{Kind: "hiddenkeys", Name: "entries"}

// A public record has the name of a key that no store renames. A converted store adds it to each write that has a
// readable key. These records have no count, and are never deleted.
const publicRecord rules.EntityKind = "publickey"

// staleHashAuthor is the Node in the version of a renamed file record whose hash is still that of the readable entry,
// because this node does not know the entry. It sorts before the names of nodes, so that the record loses against that of
// a node which has the rule file.
const staleHashAuthor = "(renamed)"

func isConversionRecord(e Entry) bool { return e.Name == conversionRecord }

// entityOf returns the entity that an entry is, or that it is a record of, and what the record's kind begins with.
func entityOf(name rules.EntityName) (about rules.EntityName, prefix string) {
	for _, prefix := range []string{filePrefix, commandPrefix, counterPrefix} {
		if kind, found := strings.CutPrefix(string(name.Kind), prefix); found {
			return rules.EntityName{Kind: rules.EntityKind(kind), Name: name.Name}, prefix
		}
	}
	return name, ""
}

// keyOf returns the key that an entry names, or "".
func keyOf(e Entry) string {
	about, _ := entityOf(e.Name)
	return hiding.KeyOf(about, e.Body)
}

// keysIn yields the keys that an entry names. Only a table has several.
func keysIn(e Entry, yield func(key string)) {
	if about, _ := recorded(e.Name); !isTable(about) {
		yield(keyOf(e))
		return
	}
	lists.HideKeysInTable(e.Body, func(key string) string {
		yield(key)
		return key
	})
}

// publicRecordsFor returns the records that keep the keys of some entries readable. s.mu is held.
func (s *Store) publicRecordsFor(entries []Entry) (records []Entry) {
	seen := map[string]bool{}
	for _, e := range entries {
		keysIn(e, func(key string) {
			if hiding.IsReadable(key) && !seen[key] && !s.hiding.IsPublic(key) {
				seen[key] = true
				records = append(records, initialEntry(rules.EntityName{Kind: publicRecord, Name: key}, asJSON(true)))
			}
		})
	}
	return records
}

// withPublicRecords completes a write. s.mu is held.
func (s *Store) withPublicRecords(written []Entry) []Entry {
	if !s.hiding.IsConverted() {
		return written
	}
	return append(written, s.publicRecordsFor(written)...)
}

// conversionRecords returns the entries whose merge converts the store. The public keys of this node's rule file stay
// readable.
func (s *Store) conversionRecords() []Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	var named []Entry
	file := s.ownFile
	for name := range namesIn(file) {
		body := []byte(nil)
		if name.Kind.IsList() {
			body, _ = file.Entity(name)
		}
		if key := hiding.KeyOf(name, body); key != "" && (!s.hidesFile || file.IsPublic(key)) {
			named = append(named, Entry{Name: name, Body: body})
		}
	}
	return append(s.publicRecordsFor(named), initialEntry(conversionRecord, asJSON(true)))
}

// spelled returns configured rules with the names that the store has for their keys.
func (s *Store) spelled(set *rules.Set) *rules.Set {
	if set == nil || !s.hiding.IsConverted() {
		return set
	}
	if s.hidesFile {
		set = set.HidingKeys()
	}
	return set.HidingDomainValues()
}

// hideDomainValues hides the credentials in the Envoy domains of a write.
func (s *Store) hideDomainValues(changes map[rules.EntityName][]byte) {
	if !s.hiding.IsConverted() {
		return
	}
	for name, body := range changes {
		changes[name] = hiding.Domain(name, body)
	}
}

// withoutUndecidedKeys removes those entries of a transfer that broke off whose public records may be missing.
func (s *Store) withoutUndecidedKeys(entries []Entry) []Entry {
	entries = slices.DeleteFunc(entries, isConversionRecord)
	if !s.hiding.IsConverted() {
		return entries
	}
	return slices.DeleteFunc(entries, func(e Entry) (undecided bool) {
		keysIn(e, func(key string) { undecided = undecided || hiding.IsReadable(key) && !s.hiding.IsPublic(key) })
		return undecided
	})
}

// hideIncoming renames the entries of a merge, and returns those that are still later than the store's. s.mu is held.
func (s *Store) hideIncoming(later []Entry, now time.Time) []Entry {
	r := s.newRenaming(later)
	if !r.renameAll(later) {
		return later
	}
	s.hasReadableFile = s.hasReadableFile || s.file == nil // the entries are those of the file
	return r.stillLater(later, now)
}

// convert installs a merge that has the conversion record, and renames the store's own entries. s.mu is held.
func (s *Store) convert(later []Entry, now time.Time) (warnings []string) {
	r := s.newRenaming(later)
	s.hasReadableFile = r.renameAll(later) || s.file != nil
	var readable []rules.EntityName
	var removals, inPlace []Entry
	for name, own := range s.entries.All {
		switch hidden, changed := r.rename(own.Entry); {
		case !changed:
		case hidden.Name == name:
			inPlace = append(inPlace, hidden)
		default:
			later = append(later, hidden)
			readable = append(readable, name)
			removals = append(removals, Entry{Name: name, Version: own.Version})
		}
	}
	if s.hasReadableFile || len(readable) > 0 {
		later = r.stillLater(later, now)
	}
	for _, hidden := range inPlace { // a table or a domain keeps its name and its version, so it need not be later
		if !slices.ContainsFunc(later, func(e Entry) bool { return e.Name == hidden.Name }) {
			later = append(later, hidden)
		}
	}
	s.hiding.MarkConverted()
	s.ownFile = s.spelled(s.ownFile)

	// One change removes the readable entries and adds the hidden ones, so that every check sees one of the two.
	changed := append(later, removals...)
	set, warnings := s.rulesAfter(changed)
	keepHistory := s.history.now
	s.history.now = nil
	s.install(changed, set)
	s.history.now = keepHistory
	if len(readable) > 0 {
		s.drop(readable)
		warnings = nil // they were logged when the entries were written
	}
	if err := s.replaceReadableFile(); err != nil {
		warnings = append(warnings, readableFileWarning(err))
	}
	return append(warnings, tableWarnings(later)...)
}

// A renaming gives hidden names to the entries of one merge.
type renaming struct {
	store  *Store
	public map[string]bool             // the keys of the merge's public records
	bodies map[rules.EntityName][]byte // of the merge's entries of blocked and exempt that name keys, their records, and domains
}

// newRenaming prepares the renaming of a merge. s.mu is held for as long as the result is used.
func (s *Store) newRenaming(later []Entry) *renaming {
	r := &renaming{store: s, public: map[string]bool{}, bodies: map[rules.EntityName][]byte{}}
	for _, e := range later {
		if e.Name.Kind == publicRecord {
			r.public[e.Name.Name] = true
		}
		_, isListed := listedName(e.Name)
		if isListed && (hiding.IsReadable(keyOf(e)) || hasLongName(e.Name)) || e.Name.Kind == rules.DomainEntity {
			r.bodies[e.Name] = e.Body
		}
	}
	return r
}

func hasLongName(name rules.EntityName) bool { return strings.HasPrefix(name.Name, rules.DigestPrefix) }

func (r *renaming) hide(key string) string {
	if !hiding.IsReadable(key) || r.public[key] || r.store.hiding.IsPublic(key) {
		return key
	}
	return hiding.Key(key)
}

// renameAll renames the entries in place, and reports whether any has changed.
func (r *renaming) renameAll(entries []Entry) (changed bool) {
	for i, e := range entries {
		if hidden, renamed := r.rename(e); renamed {
			entries[i] = hidden
			changed = true
		}
	}
	return changed
}

// stillLater returns the renamed entries that the store neither has nor has deleted under their new names.
func (r *renaming) stillLater(renamed []Entry, now time.Time) []Entry {
	later := r.store.withoutForgotten(r.store.entries.Later(renamed), now)
	return slices.DeleteFunc(later, func(e Entry) bool { // a new fingerprint may have deleted a readable entry again
		key := keyOf(e)
		return r.hide(key) != key
	})
}

// rename returns an entry with a hidden name in the place of its key, and reports whether that is a change.
func (r *renaming) rename(e Entry) (Entry, bool) {
	about, prefix := entityOf(e.Name)
	hidden := e
	switch {
	case isTable(about):
		hidden.Body = lists.HideKeysInTable(e.Body, r.hide)
		return hidden, !bytes.Equal(hidden.Body, e.Body)
	case about.Kind.IsList():
		return r.renameListed(e, about, prefix)
	case about.Kind == rules.DomainEntity && prefix == filePrefix:
		return r.renameDomainRecord(e, about)
	case about.Kind == rules.DomainEntity:
		hidden.Body = hiding.Domain(e.Name, e.Body)
		return hidden, !bytes.Equal(hidden.Body, e.Body)
	case prefix == "":
		hidden.Name, hidden.Body = hiding.Entity(about, e.Body, r.hide)
	default:
		renamed, _ := hiding.Entity(about, nil, r.hide)
		hidden.Name.Name = renamed.Name
	}
	return hidden, hidden.Name != e.Name
}

// renameDomainRecord is rename for the file record of a domain, which is a hash of its body. The record keeps its name,
// so it gets the next version, and wins against the record of a node that does not know the body.
func (r *renaming) renameDomainRecord(e Entry, domain rules.EntityName) (Entry, bool) {
	for _, body := range r.knownBodies(domain) {
		if !bytes.Equal(textSum(body), e.Body) {
			continue
		}
		if hidden := hiding.Domain(domain, body); !bytes.Equal(hidden, body) {
			return successor(e, textSum(hidden), time.Time{}), true
		}
	}
	return e, false
}

// renameListed is rename for an entry of blocked or exempt, and for its records, whose bodies depend on the key.
func (r *renaming) renameListed(e Entry, about rules.EntityName, prefix string) (Entry, bool) {
	if key := keyOf(e); r.hide(key) == key && !hasLongName(about) {
		return e, false
	}
	known := r.knownBodies(about)
	renamed, _ := hiding.Entity(about, known[0], r.hide)
	if renamed == about {
		return e, false
	}
	hideBody := func(body []byte) []byte {
		_, hidden := hiding.Entity(about, body, r.hide)
		return hidden
	}
	e.Name.Name = renamed.Name
	switch {
	case e.Body == nil:
	case prefix == "":
		e.Body = hideBody(e.Body)
	case prefix == commandPrefix:
		record := commandOf(e.Body)
		record.Entry = string(hideBody([]byte(record.Entry)))
		record.File = string(hideBody([]byte(record.File)))
		e.Body = asJSON(record)
	default:
		i := slices.IndexFunc(known, func(body []byte) bool { return bytes.Equal(textSum(body), e.Body) })
		if i < 0 {
			e.Version.Node = staleHashAuthor
			break
		}
		e.Body = textSum(hideBody(known[i]))
	}
	return e, true
}

// knownBodies returns the bodies that the rule file or a command may have given a domain or a list entry. The last one
// has no end and no reason, and is nil if the name does not tell what an entry matches.
func (r *renaming) knownBodies(name rules.EntityName) (known [][]byte) {
	s := r.store
	known = append(known, r.bodies[name], s.entries.Get(name).Body)
	for _, record := range []commandJSON{commandOf(r.bodies[commandRecord(name)]), s.recordOf(name)} {
		known = append(known, []byte(record.File), []byte(record.Entry))
	}
	if s.ownFile != nil {
		inFile, _ := s.ownFile.Entity(name)
		known = append(known, inFile)
	}
	known = slices.DeleteFunc(known, func(body []byte) bool { return len(body) == 0 })
	return append(known, lists.EndlessBody(name))
}
