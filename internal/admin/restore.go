package admin

import (
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/collections/each"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/limit"
)

// A POST to RestorePath takes a backup. DryRunRestorePath is the same, but changes nothing.
const (
	RestorePath       = "/v1/restore"
	DryRunRestorePath = DryRunPrefix + "restore"
)

// The values of the parameter rules of a restore.
const (
	ReplaceRules = "replace" // write the backup's rules, even if the backup was restored before
	KeepRules    = "keep"    // restore only the counters
)

// RestoreOptions are the parameters of a POST to [RestorePath].
type RestoreOptions struct {
	DryRun bool
	Rules  string // ReplaceRules, KeepRules, or empty to write the rules only at the first restore of a backup
}

// RestoreReport is the body of the response to a POST to [RestorePath]. Items of the rules have names like "tier/free".
type RestoreReport struct {
	Created     time.Time `json:"created"`      // when the backup was taken
	RuleChanges int       `json:"rule_changes"` // how many changes of the rules were made
	Counters    int       `json:"counters"`     // how many counters were merged
	Expired     int       `json:"expired"`      // how many counters have ended since the backup

	DryRun   bool     `json:"dry_run,omitzero"`
	Partial  string   `json:"partial,omitempty"`  // why the backup may lack counters
	Repeated bool     `json:"repeated,omitzero"`  // the cluster has restored this backup before
	Added    int      `json:"added,omitzero"`     // how many items of the rules the cluster did not have
	Replaced []string `json:"replaced,omitempty"` // the items that the cluster had in another form
	Skipped  []string `json:"skipped,omitempty"`  // the items that differ from the backup, but were left alone
	Effects  []string `json:"effects,omitempty"`
	Warnings []string `json:"warnings,omitempty"`

	// Banned names up to 100 entries that the restore bans anew or for longer, such as "client=mallory".
	Banned     []string `json:"banned,omitempty"`
	MoreBanned int      `json:"more_banned,omitzero"` // how many further entries it bans
}

// restore checks a whole backup, and then merges it into the cluster.
func (s *server) restore(w http.ResponseWriter, r *http.Request) error {
	author, err := s.admitBackup(r)
	if err != nil {
		return err
	}
	options, err := readRestoreOptions(r.URL)
	if err != nil {
		return err
	}
	n, err := s.node()
	if err != nil {
		return err
	}
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Time{}) // fails only in a server that has no deadlines
	restored, err := n.Backups().Restore(r.Context(), upload{r.Context(), r.Body, control}, backup.RestoreOptions{
		Author:       author,
		DryRun:       options.DryRun,
		ReplaceRules: options.Rules == ReplaceRules,
		KeepRules:    options.Rules == KeepRules,
	})
	_ = control.SetWriteDeadline(time.Now().Add(transferIdleTime))
	if !options.DryRun {
		diff.LogChanges(s.audit, author, diff.ForLog(n.Rules().Keys(), restored.Changes))
		s.logRestore(author, &restored, err)
		err = withReplaced(err, restored.Replaced)
	}
	if err != nil {
		return backupProblem(err)
	}
	return writeJSON(w, restoreReportOf(&restored, options.DryRun))
}

// readRestoreOptions reads the path and the query of a restore.
func readRestoreOptions(u *url.URL) (RestoreOptions, error) {
	query, err := readBackupQuery(u, "rules")
	if err != nil {
		return RestoreOptions{}, err
	}
	options := RestoreOptions{DryRun: u.Path == DryRunRestorePath, Rules: query.Get("rules")}
	if query.Has("rules") && options.Rules != ReplaceRules && options.Rules != KeepRules {
		return RestoreOptions{}, &limit.InputError{Field: "rules", Problem: "must be replace or keep"}
	}
	return options, nil
}

func restoreReportOf(r *backup.Restored, dryRun bool) RestoreReport {
	var banned []string
	for _, entry := range r.Banned[:min(len(r.Banned), maxNamed)] {
		banned = append(banned, entry.Name)
	}
	return RestoreReport{
		Created:     r.Created,
		RuleChanges: len(r.Changes),
		Counters:    r.Counters,
		Expired:     r.Expired,
		DryRun:      dryRun,
		Partial:     r.Partial,
		Repeated:    r.Repeated,
		Added:       len(r.Added),
		Replaced:    itemNames(r.Replaced),
		Skipped:     itemNames(r.Skipped),
		Effects:     r.Effects,
		Warnings:    r.Warnings,
		Banned:      banned,
		MoreBanned:  len(r.Banned) - len(banned),
	}
}

func (s *server) logRestore(by string, r *backup.Restored, err error) {
	switch {
	case err != nil:
		s.audit.Warn("a restore failed", "by", by, "error", err)
	case r.Partial != "":
		s.audit.Warn("a partial backup was restored", "by", by, "created", r.Created, "counters", r.Counters, "reason", r.Partial)
	default:
		s.audit.Info("a backup was restored", "by", by, "created", r.Created, "counters", r.Counters)
	}
}

// withReplaced adds the replaced items to the error of a restore, because the next attempt will not find them different.
func withReplaced(err error, replaced []rules.EntityName) error {
	const mostNames = 20
	if err == nil || len(replaced) == 0 {
		return err
	}
	names := fmt.Sprintf("%q", itemNames(replaced[:min(len(replaced), mostNames)]))
	if len(replaced) > mostNames {
		names += fmt.Sprintf(" and %d more, which the node's log lists", len(replaced)-mostNames)
	}
	return fmt.Errorf("%w; the restore has already replaced %s", err, names)
}

func itemNames(items []rules.EntityName) []string { return each.Map(items, rules.EntityName.String) }
