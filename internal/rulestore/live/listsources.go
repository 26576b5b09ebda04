package live

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// An entry of blocked or exempt has two independent sources: the rule file, and commands (the admin API). The
// entity holds whichever ends later, and nodes enforce only the entity. The file record and the
// command record say what each source wants, so the entity can be restored when one source has overwritten it.

// commandPrefix and the kind of a list make the kind of its command records.
const commandPrefix = "command"

func commandRecord(of rules.EntityName) rules.EntityName {
	return rules.EntityName{Kind: commandPrefix + of.Kind, Name: of.Name}
}

// listedName returns the entry of blocked or exempt that an entity, a file record or a command record is about.
func listedName(n rules.EntityName) (rules.EntityName, bool) {
	kind := strings.TrimPrefix(string(n.Kind), filePrefix)
	n.Kind = rules.EntityKind(strings.TrimPrefix(kind, commandPrefix))
	return n, n.Kind.IsList()
}

// commandJSON is the body of a command record.
type commandJSON struct {
	Entry string `json:"entry,omitempty"` // the body that a command has written
	File  string `json:"file,omitempty"`  // the body in the rule file, of which the file record has only a hash
	// Lifted is the count at which a command deleted the file's entry. A later file record restores the entry.
	Lifted uint64 `json:"lifted,omitempty"`
	// Bans is empty if Entry says it all; see bans.go. Version 0.4.0 ignores it.
	Bans []commandBan `json:"bans,omitempty"`
}

// listSources is what the sources say about one entry. It does not include the rows of a table.
type listSources struct {
	command []byte // nil if there is none
	file    []byte // nil if there is none, or if this node does not know the body
	inFile  bool
	lifted  uint64 // see commandJSON; 0 if the file's entry applies

	bans []commandBan // see commandJSON
}

// body returns what the entity should hold.
func (src listSources) body() []byte {
	if src.lifted > 0 {
		return src.command
	}
	return endingLater(src.command, src.file)
}

// record returns the body of the command record, or nil if none is needed.
func (src listSources) record() []byte {
	if src.command == nil && !src.inFile {
		return nil
	}
	record := commandJSON{Entry: string(src.command), File: string(src.file), Lifted: src.lifted}
	if src.command != nil {
		record.Bans = src.bans
	}
	return asJSON(record)
}

func listEntryOf(body []byte) (e rules.ListEntry) {
	_ = json.Unmarshal(body, &e) // a body that cannot be read has no effect anyway
	return e
}

// endingLater returns the body that ends later, or a if both end at the same time. Either may be nil.
func endingLater(a, b []byte) []byte {
	if a == nil || b != nil && listEntryOf(b).Outlasts(listEntryOf(a)) {
		return b
	}
	return a
}

// writeOf returns the version of the write that last changed an entry. s.mu is held.
func (s *Store) writeOf(name rules.EntityName) Version {
	return withoutDeletionDate(s.entries.Get(name).Version)
}

// isBareCommand reports whether the entity was last written by a command that left no record, as in version
// 0.3.0. An entity that is absent counts as deleted by such a command, unless its file record was deleted with it.
// s.mu is held.
func (s *Store) isBareCommand(name rules.EntityName) bool {
	version := s.writeOf(name)
	if version == (Version{}) || version.Node == fingerprintAuthor {
		deleted := s.fingerprints.deletedAt(Entry{Name: name})
		return deleted == 0 || deleted != s.fingerprints.deletedAt(Entry{Name: fileRecord(name)})
	}
	if isDerived(version) || version.Count == 0 || version == s.writeOf(fileRecord(name)) {
		return false
	}
	return version.Compare(s.writeOf(commandRecord(name))) > 0
}

// isFileBody reports whether the rule file had this body when it was last applied. s.mu is held.
func (s *Store) isFileBody(name rules.EntityName, body []byte) bool {
	sum := s.entries.Get(fileRecord(name)).Body
	return sum != nil && bytes.Equal(sum, textSum(body))
}

// recordOf returns the command record of an entry, or the zero record. s.mu is held.
func (s *Store) recordOf(name rules.EntityName) commandJSON {
	return commandOf(s.entries.Get(commandRecord(name)).Body)
}

// commandOf reads the body of a command record, which may be nil.
func commandOf(body []byte) (record commandJSON) {
	if body != nil {
		_ = json.Unmarshal(body, &record) // a record that cannot be read says nothing
	}
	return record
}

// sourcesOf returns the sources of an entry of blocked or exempt. s.mu is held.
func (s *Store) sourcesOf(name rules.EntityName) (src listSources) {
	record := s.recordOf(name)
	if record.Entry != "" {
		src.command = []byte(record.Entry)
	}
	entity := s.entries.Get(name)
	file := s.entries.Get(fileRecord(name))
	switch {
	case !s.isBareCommand(name):
	case name.Kind == rules.ExemptEntity && s.isFileBody(name, entity.Body):
		// A SIGHUP of version 0.3.0 looks like a command that repeats the file. In doubt, an exemption ends with
		// the file's entry, and a block stays.
		record.Lifted = 0
	case entity.Body == nil && src.command == nil && !strings.HasPrefix(entity.Version.Node, expiredMark):
		record.Lifted = max(record.Lifted, file.Version.Count, 1)
	default:
		src.command = entity.Body
	}
	if string(src.command) == record.Entry {
		src.bans = record.Bans
	}
	if file.Body == nil {
		return src
	}
	src.inFile = true
	src.file = s.fileBody(name, entity.Body, []byte(record.File))
	if record.Lifted >= file.Version.Count {
		src.lifted = record.Lifted
	}
	return src
}

// EntryToDelete returns which of two names of a list entry a deletion is meant for. A command may have listed a key in
// plain text, and the rule file its hash, which is the stored name.
func (s *Store) EntryToDelete(plain, stored rules.EntityName, p Precondition) rules.EntityName {
	s.mu.Lock()
	defer s.mu.Unlock()
	isRetry := !p.NamesVersion() && s.isCommandDeleted(plain)
	if (isRetry || s.sourcesOf(plain).command != nil) && s.sourcesOf(stored).command == nil {
		return plain
	}
	return stored
}

// isCommandDeleted reports whether the latest change of a list entry was the deletion of a command's entry. Another
// deletion is then likely to be a retry, which must not lift the rule file's entry. s.mu is held.
func (s *Store) isCommandDeleted(name rules.EntityName) bool {
	version := s.writeOf(name)
	if !name.Kind.IsList() || isDerived(version) || version.Count <= s.writeOf(fileRecord(name)).Count {
		return false
	}
	if s.rowBody(name) != nil && version.Count <= s.writeOf(fileRecord(tableOf(name.Kind))).Count {
		return false
	}
	if s.entries.Get(name).Body != nil && s.isBareCommand(name) {
		return false
	}
	src := s.sourcesOf(name)
	return src.command == nil && src.lifted == 0
}

// isDerived reports whether nodes have made a version by themselves, without a command or a rule file.
func isDerived(v Version) bool {
	return v.Node == mergeAuthor || v.Node == expiryAuthor || v.Node == fingerprintAuthor
}

// fileBody returns the body that matches the file record: one of the candidates, the entry without an end, or the
// entry in this node's rule file. It returns nil if none of them matches. s.mu is held.
func (s *Store) fileBody(name rules.EntityName, candidates ...[]byte) []byte {
	for _, body := range candidates {
		if s.isFileBody(name, body) {
			return body
		}
	}
	endless := listEntryOf(s.entries.Get(name).Body)
	endless.Until = time.Time{}
	endless.Reason = ""
	if _, body := endless.Entity(name.Kind); s.isFileBody(name, body) {
		return body
	}
	if s.ownFile != nil {
		if body, _ := s.ownFile.Entity(name); s.isFileBody(name, body) {
			return body
		}
	}
	return nil
}

// maxRecordedEntries is the size of a store up to which every command gets a record. In a larger store the records
// would take too much memory, so a command gets one when the rule file lists the same entry. That is too late only
// if the two are written concurrently.
const maxRecordedEntries = 20_000

// wantsRecord reports whether a command for this entry should have a record. s.mu is held.
func (s *Store) wantsRecord(name rules.EntityName, src listSources) bool {
	return s.needsRecord(name, src) || src.command != nil && s.entries.Len() < maxRecordedEntries
}

// needsRecord reports whether a command for this entry must have a record, even in a large store. s.mu is held.
func (s *Store) needsRecord(name rules.EntityName, src listSources) bool {
	hasRecord := s.entries.Get(commandRecord(name)).Body != nil
	return hasRecord || src.inFile || len(src.bans) > 0
}

// addCommand adds the changes by which a command sets the sources of an entry. s.mu is held.
func (s *Store) addCommand(changes map[rules.EntityName][]byte, name rules.EntityName, src listSources) {
	changes[name] = src.body()
	if s.wantsRecord(name, src) {
		changes[commandRecord(name)] = src.record()
	}
}

// addPut adds the changes by which a command writes an entity of any kind; see withCommand. s.mu is held.
func (s *Store) addPut(changes map[rules.EntityName][]byte, name rules.EntityName, body []byte, isManual bool) {
	if !name.Kind.IsList() {
		changes[name] = body
		return
	}
	s.addCommand(changes, name, s.withCommand(name, body, isManual))
}

// deletionOf returns the changes by which a command deletes an existing entity of any kind. In a list, it deletes
// the entry that was written by hand. Only if there is none does it lift the rule file's entry. The bans of published
// lists stay. s.mu is held.
func (s *Store) deletionOf(name rules.EntityName, now time.Time) map[rules.EntityName][]byte {
	changes := map[rules.EntityName][]byte{name: nil}
	if !name.Kind.IsList() {
		return changes
	}
	src := s.sourcesOf(name)
	fromLists, byHand := s.splitBans(name.Kind, src, now)
	if len(byHand) == 0 {
		src.lifted = s.nextCount()
		if row, isRow := s.visibleRow(name); isRow {
			changes[fileRecord(name)] = textSum(row) // which hides the row
			src.file = row
			src.inFile = true
		}
	}
	s.addCommand(changes, name, src.withBans(listEntryOf(src.command).IP, fromLists))
	return changes
}

// addFileEntry adds the changes by which the rule file sets an entry of a list, or deletes it if body is nil.
// s.mu is held.
func (s *Store) addFileEntry(changes map[rules.EntityName][]byte, name rules.EntityName, body []byte) {
	old := s.sourcesOf(name)
	src := listSources{command: old.command, bans: old.bans, file: body, inFile: body != nil}
	changes[name] = src.body()
	changes[fileRecord(name)] = nil
	if src.inFile {
		changes[fileRecord(name)] = textSum(body)
	}
	// Rewriting a record that is up to date could undo a concurrent command.
	if s.recordOf(name).Entry != string(src.command) {
		changes[commandRecord(name)] = src.record()
	}
}
