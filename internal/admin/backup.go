package admin

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/ringlimit/ringlimit"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/front/adminfront"
	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/rules"
)

// Backup implements adminfront.Backuper.
func (a cluster) Backup(ctx context.Context, by adminfront.Author, to io.Writer) error {
	n, err := a.get()
	if err != nil {
		return err
	}
	if err := n.Backup(ctx, to); err != nil {
		a.audit.Warn("a backup failed", "by", by.String(), "error", err)
		return backupProblem(err)
	}
	a.audit.Info("a backup was taken", "by", by.String())
	return nil
}

// Restore implements adminfront.Backuper.
func (a cluster) Restore(ctx context.Context, by adminfront.Author, from io.Reader) (adminfront.Restored, error) {
	n, err := a.get()
	if err != nil {
		return adminfront.Restored{}, err
	}
	r, err := n.Restore(ctx, from)
	rules.LogChanges(a.audit, by.String(), n.Rules().ForLog(r.Changes))
	if err != nil {
		a.audit.Warn("a restore failed", "by", by.String(), "error", err)
		return adminfront.Restored{}, backupProblem(err)
	}
	a.audit.Info("a backup was restored", "by", by.String(), "created", r.Created, "counters", r.Counters)
	return adminfront.Restored{Created: r.Created, RuleChanges: len(r.Changes), Counters: r.Counters, Expired: r.Expired}, nil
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
	case isBadRule, errors.Is(err, ringlimit.ErrFull):
		return front.NewProblem(http.StatusConflict, "", "the cluster cannot take the backup's rules: "+err.Error())
	}
	return front.NewProblem(http.StatusServiceUnavailable, "", err.Error())
}
