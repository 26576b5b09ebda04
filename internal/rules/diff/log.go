package rules

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/ringlimit/ringlimit/internal/base/logqueue"
	"github.com/ringlimit/ringlimit/internal/base/phrase"
)

// LogChanges logs each change, with by as its author.
func LogChanges(log *slog.Logger, by string, changes []Change) {
	changes = slices.Clone(changes) // the lines may be written later
	logqueue.Many(log, slog.LevelInfo, "rules changed", len(changes), func(i int) []any {
		c := &changes[i]
		return []any{"by", by, "entity", c.Entity.String(), "rule", c.Rule, "field", c.Field, "from", shorten(c.From), "to", shorten(c.To)}
	})
}

// maxLogged limits the length of a value in the log: a whole tier may have a MiB.
const maxLogged = 4 << 10

func shorten(s string) string {
	if len(s) <= maxLogged {
		return s
	}
	return fmt.Sprintf("%s (%d bytes)", phrase.Clip(s, maxLogged), len(s))
}
