package diff

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/ringlimit/ringlimit/internal/customer/hiding"
	"github.com/ringlimit/ringlimit/internal/logging/logqueue"
	"github.com/ringlimit/ringlimit/internal/rules/schema"
	"github.com/ringlimit/ringlimit/internal/text/phrase"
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

// ForLog prepares changes for logging. It hides the keys that the node hides. If the node hashes names, ForLog also
// removes the details of changes to domains, because they contain descriptor values.
func ForLog(keys hiding.Keys, changes []Change) []Change {
	if keys.Namer == nil && !keys.Hiding.Hides() {
		return changes
	}
	logged := slices.Clone(changes)
	for i, c := range logged {
		if c.Entity.Kind == schema.DomainEntity && keys.Namer != nil {
			logged[i] = Change{Entity: c.Entity, Field: c.Field, From: "(hidden)", To: "(hidden)"}
		} else {
			logged[i] = c.withHiddenKey(keys.Hiding.Logged)
		}
	}
	return logged
}

// withHiddenKey replaces the key of a change's entity, if it has one.
func (c Change) withHiddenKey(hide hiding.Func) Change {
	name := c.Entity
	for _, value := range []*string{&c.From, &c.To} {
		if *value != "" {
			hidden, body := hiding.Entity(name, hiding.Domain(name, []byte(*value)), hide)
			c.Entity = hidden
			*value = string(body)
		}
	}
	return c
}
