package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/node/backups"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/live"
)

// Backup implements Cluster.
func (a nodeCluster) Backup(ctx context.Context, by Author, to io.Writer) error {
	n, err := a.get()
	if err != nil {
		return err
	}
	if err := n.Backups().Take(ctx, to); err != nil {
		a.audit.Warn("a backup failed", "by", by.String(), "error", err)
		return backupProblem(err)
	}
	a.audit.Info("a backup was taken", "by", by.String())
	return nil
}

// PartialBackup implements Cluster.
func (a nodeCluster) PartialBackup(ctx context.Context, by Author, to io.Writer) error {
	n, err := a.get()
	if err != nil {
		return err
	}
	reason, err := n.Backups().TakePartial(ctx, to)
	switch {
	case err != nil:
		a.audit.Warn("a backup failed", "by", by.String(), "error", err)
		return backupProblem(err)
	case reason != "":
		a.audit.Warn("a partial backup was taken", "by", by.String(), "reason", reason)
	default:
		a.audit.Info("a backup was taken", "by", by.String())
	}
	return nil
}

// Restore implements Cluster.
func (a nodeCluster) Restore(ctx context.Context, by Author, from io.Reader, options RestoreOptions) (RestoreReport, error) {
	n, err := a.get()
	if err != nil {
		return RestoreReport{}, err
	}
	r, err := n.Backups().Restore(ctx, from, backups.RestoreOptions{
		Author:       by.String(),
		DryRun:       options.DryRun,
		ReplaceRules: options.Rules == ReplaceRules,
		KeepRules:    options.Rules == KeepRules,
	})
	if !options.DryRun {
		rules.LogChanges(a.audit, by.String(), n.Rules().ForLog(r.Changes))
		a.logRestore(by, &r, err)
		err = withReplaced(err, r.Replaced)
	}
	if err != nil {
		return RestoreReport{}, backupProblem(err)
	}
	var banned []string
	for _, entry := range r.Banned[:min(len(r.Banned), maxNamed)] {
		banned = append(banned, entry.Name)
	}
	return RestoreReport{
		Restored: Restored{Created: r.Created, RuleChanges: len(r.Changes), Counters: r.Counters, Expired: r.Expired},
		DryRun:   options.DryRun,
		Partial:  r.Partial,
		Repeated: r.Repeated,
		Added:    len(r.Added),
		Replaced: itemNames(r.Replaced),
		Skipped:  itemNames(r.Skipped),
		Effects:  r.Effects,
		Warnings: r.Warnings,

		Banned:     banned,
		MoreBanned: len(r.Banned) - len(banned),
	}, nil
}

func (a nodeCluster) logRestore(by Author, r *backups.Restored, err error) {
	switch {
	case err != nil:
		a.audit.Warn("a restore failed", "by", by.String(), "error", err)
	case r.Partial != "":
		a.audit.Warn("a partial backup was restored", "by", by.String(), "created", r.Created, "counters", r.Counters, "reason", r.Partial)
	default:
		a.audit.Info("a backup was restored", "by", by.String(), "created", r.Created, "counters", r.Counters)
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

func itemNames(items []rules.EntityName) []string {
	names := make([]string, len(items))
	for i, item := range items {
		names[i] = item.String()
	}
	return names
}

func backupProblem(err error) error {
	_, isBadFile := errors.AsType[*backup.FileError](err)
	_, isConflict := errors.AsType[*backup.ConflictError](err)
	_, isBadRule := errors.AsType[*rules.Error](err)
	switch {
	case isBadFile:
		return front.NewProblem(http.StatusBadRequest, "", err.Error())
	case isConflict:
		return front.NewProblem(http.StatusConflict, "", err.Error())
	case isBadRule, errors.Is(err, live.ErrFull):
		return front.NewProblem(http.StatusConflict, "", "the cluster cannot take the backup's rules: "+err.Error())
	}
	return front.NewProblem(http.StatusServiceUnavailable, "", err.Error())
}
