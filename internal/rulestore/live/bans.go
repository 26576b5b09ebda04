package live

import (
	"slices"
	"sort"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// Commands can ban one address several times: by hand, and through each published list that has it. The command
// record then lists all of these bans, and its entry is the ban that ends last.
//
// Most addresses have one ban, and in a large store no command record. Such a ban belongs to a published list if its
// reason is the name of a list record. So the bans from version 0.4.0 or from a backup belong to their list as soon as
// it is loaded again.
const listRecord rules.EntityKind = "publishedlist"

func listRecordOf(reason string) rules.EntityName {
	return rules.EntityName{Kind: listRecord, Name: reason}
}

// commandBan is one of the bans that commands have put on an entry.
type commandBan struct {
	Manual bool      `json:"manual,omitempty"` // it belongs to no list, whatever its reason
	Reason string    `json:"reason,omitempty"`
	Until  time.Time `json:"until,omitzero"`
}

func (b commandBan) entryFor(ip string) rules.ListEntry {
	return rules.ListEntry{IP: ip, Until: b.Until, Reason: b.Reason}
}

func (b commandBan) outlasts(other commandBan) bool {
	return b.entryFor("").Outlasts(other.entryFor(""))
}

// bannedAddress returns the address or network of a body, or "" if a published list cannot have such an entry.
func bannedAddress(kind rules.EntityKind, body []byte) string {
	e := listEntryOf(body)
	if kind != rules.BlockedEntity || e.Client != "" || e.Account != "" || e.Route != "" {
		return ""
	}
	return e.IP
}

// activeBans returns the commands' bans that have not ended.
func (src listSources) activeBans(now time.Time) []commandBan {
	if src.command == nil {
		return nil
	}
	bans := slices.Clone(src.bans)
	if len(bans) == 0 {
		e := listEntryOf(src.command)
		bans = []commandBan{{Reason: e.Reason, Until: e.Until}}
	}
	return slices.DeleteFunc(bans, func(b commandBan) bool { return b.entryFor("").Expired(now) })
}

// withBans returns the sources of an address with other bans from commands. Of bans that end together, the entry shows
// the manual one.
func (src listSources) withBans(ip string, bans []commandBan) listSources {
	src.command = nil
	src.bans = nil
	if len(bans) == 0 {
		return src
	}
	sort.Slice(bans, func(i, j int) bool { return bans[i].Reason < bans[j].Reason })
	last := bans[0]
	for _, b := range bans[1:] {
		if b.outlasts(last) || b.Manual && !last.outlasts(b) {
			last = b
		}
	}
	_, src.command = last.entryFor(ip).Entity(rules.BlockedEntity)
	if len(bans) > 1 || last.Manual && last.Reason != "" { // otherwise the entry says it all
		src.bans = bans
	}
	return src
}

// isFromList reports whether the ban of an address belongs to a published list. s.mu is held.
func (s *Store) isFromList(b commandBan) bool {
	return !b.Manual && s.entries.Get(listRecordOf(b.Reason)).Body != nil
}

// splitBans returns an entry's active bans from published lists, and those that were made by hand. s.mu is held.
func (s *Store) splitBans(kind rules.EntityKind, src listSources, now time.Time) (fromLists, byHand []commandBan) {
	isAddress := bannedAddress(kind, src.command) != ""
	for _, b := range src.activeBans(now) {
		if isAddress && s.isFromList(b) {
			fromLists = append(fromLists, b)
		} else {
			byHand = append(byHand, b)
		}
	}
	return fromLists, byHand
}

// withCommand returns the sources of an entry after a command has written a body. The bans of other sources stay.
// Unless isManual is set, the reason in the body decides which source it has. s.mu is held.
func (s *Store) withCommand(name rules.EntityName, body []byte, isManual bool) listSources {
	src := s.sourcesOf(name)
	ip := bannedAddress(name.Kind, body)
	if ip == "" {
		src.command = body
		return src
	}
	e := listEntryOf(body)
	ban := commandBan{Manual: isManual, Reason: e.Reason, Until: e.Until}
	fromLists, byHand := s.splitBans(name.Kind, src, time.Now())
	if !s.isFromList(ban) {
		return src.withBans(ip, append(fromLists, ban))
	}
	otherLists := slices.DeleteFunc(fromLists, func(b commandBan) bool { return b.Reason == ban.Reason })
	return src.withBans(ip, slices.Concat(otherLists, byHand, []commandBan{ban}))
}

// isLeftToLists reports whether a deletion has nothing to end, because published lists have the only bans from
// commands. The rule file's ban is lifted only for a caller that has read the entry. s.mu is held.
func (s *Store) isLeftToLists(name rules.EntityName, p Precondition, now time.Time) bool {
	if name.Kind != rules.BlockedEntity {
		return false
	}
	src := s.sourcesOf(name)
	fromLists, byHand := s.splitBans(name.Kind, src, now)
	if len(fromLists) == 0 || len(byHand) > 0 {
		return false
	}
	_, inFile := s.fileEntry(name, src)
	return !inFile || !p.NamesVersion()
}

// fileEntry returns the rule file's entry, unless a command has lifted it. s.mu is held.
func (s *Store) fileEntry(name rules.EntityName, src listSources) (rules.ListEntry, bool) {
	if row, isRow := s.visibleRow(name); isRow {
		return listEntryOf(row), true
	}
	return listEntryOf(src.file), src.inFile && src.lifted == 0
}

// Bans returns the bans that keep an entry in its list at the given time.
func (r *Rules) Bans(name rules.EntityName, now time.Time) []lists.Ban {
	provisional := r.provisional.Load()
	if provisional == nil {
		return r.store.bans(name, now)
	}
	e, exists := provisional.Lists().Entry(name)
	if !exists || e.Expired(now) {
		return nil
	}
	return []lists.Ban{{Source: lists.RuleFileBan, Reason: e.Reason, Until: e.Until}}
}

func (s *Store) bans(name rules.EntityName, now time.Time) (bans []lists.Ban) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !name.Kind.IsList() {
		return nil
	}
	src := s.sourcesOf(name)
	fromLists, byHand := s.splitBans(name.Kind, src, now)
	for _, b := range byHand {
		bans = append(bans, lists.Ban{Source: lists.ManualBan, Reason: b.Reason, Until: b.Until})
	}
	for _, b := range fromLists {
		bans = append(bans, lists.Ban{Source: lists.ListBan, Reason: b.Reason, Until: b.Until})
	}
	if e, inFile := s.fileEntry(name, src); inFile && !e.Expired(now) {
		bans = append(bans, lists.Ban{Source: lists.RuleFileBan, Reason: e.Reason, Until: e.Until})
	}
	return bans
}
