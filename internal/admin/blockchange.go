package admin

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/live"
)

// ChangedBlocks is the body of the response to PATCH /v1/blocked.
type ChangedBlocks struct {
	rules.BlockCounts
	DryRun   bool                `json:"dry_run,omitempty"`
	Examples rules.BlockExamples `json:"examples,omitzero"` // only in a dry run
	Warnings []string            `json:"warnings,omitempty"`
}

// ChangeBlocks implements Rules. It logs one line, because a list may have very many entries.
func (e *Editor) ChangeBlocks(w Write, body []byte) (Document, error) {
	n, err := e.get()
	if err != nil {
		return Document{}, err
	}
	if !e.lock(w.Abandoned) {
		return Document{}, e.problemOf(n, w.Entity, live.ErrAbandoned)
	}
	defer e.unlock()
	changed, err := n.ChangeBlocks(w.Author.String(), body, w.Abandoned)
	if err != nil {
		return Document{}, e.problemOf(n, w.Entity, err)
	}
	counts := changed.Counts
	warnings := describeLockouts(changed.Lockouts)
	if !changed.DryRun {
		e.audit.Info("blocks changed", "by", w.Author.String(), "reason", changed.Reason,
			"added", counts.Added, "updated", counts.Updated, "unchanged", counts.Unchanged, "removed", counts.Removed)
		if len(warnings) > 0 {
			e.log.Warn("the blocked networks may lock out your own traffic", "reason", changed.Reason, "networks", warnings)
		}
	}
	result, err := json.Marshal(ChangedBlocks{counts, changed.DryRun, changed.Examples, warnings})
	return Document{Body: result, Confirmation: Confirmation(changed.Confirmation)}, err
}

// maxNamedLockouts is how many networks the warnings about one change name.
const maxNamedLockouts = 20

func describeLockouts(lockouts []rules.Lockout) (warnings []string) {
	for _, l := range lockouts[:min(len(lockouts), maxNamedLockouts)] {
		warnings = append(warnings, l.String())
	}
	if more := len(lockouts) - maxNamedLockouts; more > 0 {
		warnings = append(warnings, fmt.Sprintf("and %d more such networks", more))
	}
	return warnings
}

func lockoutWarnings(set *rules.Set, networks []string, now time.Time) []string {
	return describeLockouts(rules.Lockouts(networks, rules.ListEntries(set, rules.ExemptEntity), now))
}
