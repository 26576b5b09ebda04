package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/ringlimit/ringlimit/internal/bans/lists"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
)

// ChangedBlocks is the body of the response to PATCH /v1/blocked.
type ChangedBlocks struct {
	lists.BlockCounts
	DryRun   bool                `json:"dry_run,omitempty"`
	Examples lists.BlockExamples `json:"examples,omitzero"` // only in a dry run
	Warnings []string            `json:"warnings,omitempty"`
}

// maxBlockChangeBody is room for a full list of IPv6 networks.
const maxBlockChangeBody = 12 << 20

// changeBlocks blocks or unblocks many addresses in one change.
func (s *server) changeBlocks(w http.ResponseWriter, r *http.Request) error {
	p, err := s.readUnconditional(r)
	if err != nil {
		return s.logIfRejected(r, err)
	}
	body, err := readBody(w, r, maxBlockChangeBody)
	if err != nil {
		return err
	}
	n, err := s.node()
	if err != nil {
		return err
	}
	changed, err := s.Editor.changeBlocks(n, body, p)
	if err != nil {
		return s.Editor.problemOf(n, blockedName(""), err)
	}
	Confirmation(changed.Confirmation).setHeaders(w.Header())
	result, _ := json.Marshal(ChangedBlocks{changed.Counts, changed.DryRun, changed.Examples, describeLockouts(changed.Lockouts)}) // texts and numbers
	writeEncoded(w, result)
	return nil
}

// changeBlocks logs one line, because a list may have very many entries.
func (e *Editor) changeBlocks(n *node.Node, body []byte, p live.Precondition) (rulebook.ChangedBlocks, error) {
	if !e.lock(p.Abandoned) {
		return rulebook.ChangedBlocks{}, live.ErrAbandoned
	}
	defer e.unlock()
	changed, err := n.ChangeBlocks(p.Author, body, p.Abandoned)
	if err != nil || changed.DryRun {
		return changed, err
	}
	counts := changed.Counts
	e.audit.Info("blocks changed", "by", p.Author, "reason", changed.Reason,
		"added", counts.Added, "updated", counts.Updated, "unchanged", counts.Unchanged, "removed", counts.Removed)
	if len(changed.Lockouts) > 0 {
		e.log.Warn("the blocked networks may lock out your own traffic", "reason", changed.Reason, "networks", describeLockouts(changed.Lockouts))
	}
	return changed, nil
}

// maxNamedLockouts is how many networks the warnings about one change name.
const maxNamedLockouts = 20

func describeLockouts(lockouts []lists.Lockout) (warnings []string) {
	for _, l := range lockouts[:min(len(lockouts), maxNamedLockouts)] {
		warnings = append(warnings, l.String())
	}
	if more := len(lockouts) - maxNamedLockouts; more > 0 {
		warnings = append(warnings, fmt.Sprintf("and %d more such networks", more))
	}
	return warnings
}

func lockoutWarnings(set *rules.Set, networks []string, now time.Time) []string {
	return describeLockouts(lists.Lockouts(networks, set.Lists().All(rules.ExemptEntity), now))
}
