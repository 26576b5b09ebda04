package rules

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ringlimit/ringlimit/internal/rules/document"
	"github.com/ringlimit/ringlimit/internal/rules/listtable"
)

// maxReasonBytes bounds the Reason of a [ListEntry], of which a list may have very many.
const maxReasonBytes = 256

func (r *reader) readReason(v *document.Value, path string) string {
	reason, _ := r.name(v, path, `"card testing"`)
	reason = strings.TrimSpace(reason)
	if len(reason) > maxReasonBytes || !utf8.ValidString(reason) {
		r.report(v.At, path, "is %d bytes long; it must be valid UTF-8 of at most %d bytes", len(reason), maxReasonBytes)
	}
	return reason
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
		s.putListed(EntityName{kind, row.Name}, &listEntry{ListEntry: merged})
		return true
	})
}
