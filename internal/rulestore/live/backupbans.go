package live

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// BanSources is what a backup needs besides the entities, so that each ban keeps its source. An entry of blocked shows
// only the ban that ends last. Without the other bans, a published list could end a ban that was made by hand.
type BanSources struct {
	Lists map[string]json.RawMessage `json:"lists,omitempty"` // the records of the published lists, by name
	Bans  map[string][]commandBan    `json:"bans,omitempty"`  // by entry, for the entries that do not say it all
}

// BanSources returns the sources of the bans for a backup.
func (r *Rules) BanSources() BanSources {
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	sources := BanSources{Lists: map[string]json.RawMessage{}, Bans: map[string][]commandBan{}}
	for name, e := range s.entries.All {
		switch {
		case e.Body == nil:
		case name.Kind == listRecord:
			sources.Lists[name.Name] = e.Body
		case name.Kind == commandPrefix+rules.BlockedEntity:
			entry, _ := listedName(name)
			if bans := s.sourcesOf(entry).bans; len(bans) > 0 {
				sources.Bans[entry.Name] = bans
			}
		}
	}
	return sources
}

// RestoreWithSources is like [Rules.Restore], but also restores the sources of the bans.
func (r *Rules) RestoreWithSources(saved map[rules.EntityName][]byte, sources BanSources, now time.Time) ([]diff.Change, error) {
	// The lists come first, so that a list's ban does not replace one that was made by hand.
	if err := r.store.restoreLists(sources.Lists); err != nil {
		return nil, err
	}
	made, err := r.Restore(saved, now)
	if err != nil {
		return made, err
	}
	more, err := r.store.restoreBans(saved, sources.Bans, now)
	return append(made, more...), err
}

// restoreLists adds the published lists that the store does not know.
func (s *Store) restoreLists(lists map[string]json.RawMessage) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	changes := map[rules.EntityName][]byte{}
	for name, body := range lists {
		if record := listRecordOf(name); s.entries.Get(record).Body == nil {
			changes[record] = body
		}
	}
	_, err := s.change(changes)
	return err
}

// restoreBans adds the saved bans to those that the store has for the same addresses.
func (s *Store) restoreBans(saved map[rules.EntityName][]byte, bans map[string][]commandBan, now time.Time) ([]diff.Change, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changes := map[rules.EntityName][]byte{}
	for entry, savedBans := range bans {
		name := rules.EntityName{Kind: rules.BlockedEntity, Name: entry}
		ip := bannedAddress(name.Kind, saved[name])
		if ip == "" { // the entry was deleted while the backup was taken
			continue
		}
		src := s.sourcesOf(name)
		merged := src.withBans(ip, s.mergeBans(src.activeBans(now), savedBans, now))
		if string(merged.record()) != string(src.record()) {
			s.addCommand(changes, name, merged)
		}
	}
	return s.change(changes)
}

// mergeBans returns, for each source, the ban that ends last. s.mu is held.
func (s *Store) mergeBans(own, saved []commandBan, now time.Time) (merged []commandBan) {
	// The restored entry has become a ban too, but it may have been taken for a list's.
	own = slices.DeleteFunc(own, func(b commandBan) bool {
		return slices.ContainsFunc(saved, func(o commandBan) bool { return o.Reason == b.Reason && o.Until.Equal(b.Until) })
	})
	for _, ban := range slices.Concat(own, saved) {
		i := slices.IndexFunc(merged, func(other commandBan) bool { return s.haveSameSource(ban, other) })
		switch {
		case ban.entryFor("").Expired(now):
		case i < 0:
			merged = append(merged, ban)
		case ban.outlasts(merged[i]):
			merged[i] = ban
		}
	}
	return merged
}

// haveSameSource reports whether two bans come from one published list, or were both made by hand. s.mu is held.
func (s *Store) haveSameSource(a, b commandBan) bool {
	if s.isFromList(a) && s.isFromList(b) {
		return a.Reason == b.Reason
	}
	return s.isFromList(a) == s.isFromList(b)
}
