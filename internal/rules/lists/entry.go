package rules

import (
	"slices"
	"strings"

	"github.com/ringlimit/ringlimit/internal/rules/listtable"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
)

// listEntry is a compiled ListEntry.
type listEntry struct {
	ListEntry
	route *level // holds the pattern; nil if the entry has no Route
}

// isIPv4Host reports whether the entry has one IPv4 address, and matches nothing else.
func (e *listEntry) isIPv4Host() bool {
	return e.IP != "" && e.Client == "" && e.Account == "" && e.Route == "" && !strings.ContainsAny(e.IP, ":/")
}

func compileListEntry(ed *schema.Entity) entity {
	e := &listEntry{ListEntry: ed.Listed}
	if e.Route != "" {
		e.route = new(level)
		e.route.addByPattern(&rule{pattern: e.Route}, ed.ListedRoute)
	}
	return e.entity()
}

// entity returns the entry as an entity. Lists do not keep this form, which is several times as large.
func (e *listEntry) entity() entity {
	return entity{plan: new(plan), origin: &origin{template: schema.ListEntryBody(e.ListEntry), listed: e}}
}

// EndlessBody returns the body that the named entry of blocked or exempt has without an end and a reason. It returns
// nil if the name is a digest.
func EndlessBody(name EntityName) []byte {
	e, err := schema.ReadListRequest(name, []byte("{}"))
	if err != nil {
		return nil
	}
	return schema.ListEntryBody(e)
}

// BlockCounts says how many entries a [BlockChange] has affected.
type BlockCounts struct {
	Added     int `json:"added"`
	Updated   int `json:"updated"`
	Unchanged int `json:"unchanged"`
	Removed   int `json:"removed"` // no command blocks them any more
	// StillBlocked counts the entries that have lost a ban, but have another from a command or the rule file.
	StillBlocked int `json:"still_blocked,omitempty"`
}

// BlockExamples has the first few addresses behind [BlockCounts].
type BlockExamples struct {
	Added        []string `json:"added,omitempty"`
	Removed      []string `json:"removed,omitempty"`
	StillBlocked []string `json:"still_blocked,omitempty"`
}

// mergeRowsWithReasons merges each row of a rule file into the separate entry with its name, and returns the other
// rows. Such an entry exists if the file lists an address both with and without a reason, because a row has no reason.
func (s *Set) mergeRowsWithReasons(kind EntityKind, rows []listtable.Row) []listtable.Row {
	return slices.DeleteFunc(rows, func(row listtable.Row) bool {
		separate := s.list(kind).entries.Get(row.Name)
		if separate == nil {
			return false
		}
		merged := separate.ListEntry
		merged.Secret = merged.Secret || row.Secret
		if entryOfRow(row).Outlasts(merged) {
			merged.Until = row.Until
		}
		s.putListed(EntityName{Kind: kind, Name: row.Name}, &listEntry{ListEntry: merged})
		return true
	})
}
