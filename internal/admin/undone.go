package admin

import (
	"log/slog"

	"github.com/ringlimit/ringlimit/internal/rules"
)

// maxUndoneNamed is how many entries the warning about undone changes names.
const maxUndoneNamed = 20

// warnOfUndone logs the changes that applying the whole rule file has made beyond the edits to the file. The entries
// have their stored names, so hashed keys stay hashed.
func warnOfUndone(log *slog.Logger, by string, undone []rules.Change) {
	if len(undone) == 0 {
		return
	}
	var named []string
	more := 0
	for i, change := range undone {
		switch {
		case i > 0 && change.Entity == undone[i-1].Entity:
		case len(named) < maxUndoneNamed:
			named = append(named, change.Entity.String())
		default:
			more++
		}
	}
	log.Warn("applying the whole rule file has undone changes that are not in the file",
		"by", by, "changes", len(undone), "entries", named, "more_entries", more)
}
