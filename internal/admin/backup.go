package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/node"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/limit"
)

// A GET of BackupPath returns a backup, whose media type is BackupType.
const (
	BackupPath = "/v1/backup"
	BackupType = "application/octet-stream"
)

// admitBackup returns the author of a request that may take or restore a backup. A backup has secrets that nothing
// else in this API reveals, so a node without a token refuses everybody.
func (s *server) admitBackup(r *http.Request) (author string, err error) {
	if s.guard.open {
		return "", front.NewProblem(http.StatusForbidden, "", "backups need an admin token; start the node with --admin-token-file or RINGLIMIT_ADMIN_TOKEN_FILE")
	}
	return s.guard.authorOf(r)
}

func (s *server) backup(w http.ResponseWriter, r *http.Request) error {
	author, err := s.admitBackup(r)
	if err != nil {
		return err
	}
	partial, err := readPartial(r.URL)
	if err != nil {
		return err
	}
	n, err := s.node()
	if err != nil {
		return err
	}
	return sendBackup(w, r, func(to io.Writer) error { return s.takeBackup(r.Context(), n, author, partial, to) })
}

// sendBackup responds with what take writes. If take fails after it has begun to write, the backup itself says so.
func sendBackup(w http.ResponseWriter, r *http.Request, take func(io.Writer) error) error {
	w.Header().Set("Content-Type", BackupType)
	w.Header().Set("Cache-Control", "no-store")
	body := &download{ctx: r.Context(), w: w}
	if err := take(body); err != nil && !body.begun {
		return backupProblem(err)
	}
	return nil
}

// takeBackup writes and logs a backup. If counters may be missing, a partial backup says so instead of failing.
func (s *server) takeBackup(ctx context.Context, n *node.Node, by string, partial bool, to io.Writer) (err error) {
	var whyPartial string
	if partial {
		whyPartial, err = n.Backups().TakePartial(ctx, to)
	} else {
		err = n.Backups().Take(ctx, to)
	}
	switch {
	case err != nil:
		s.audit.Warn("a backup failed", "by", by, "error", err)
	case whyPartial != "":
		s.audit.Warn("a partial backup was taken", "by", by, "reason", whyPartial)
	default:
		s.audit.Info("a backup was taken", "by", by)
	}
	return err
}

// readPartial reads the query of a backup.
func readPartial(u *url.URL) (bool, error) {
	query, err := readBackupQuery(u, "partial")
	if err != nil || !query.Has("partial") {
		return false, err
	}
	return parseBool("partial", query.Get("partial"))
}

// readBackupQuery refuses unknown parameters, because a misspelled rules=keep would replace the rules.
func readBackupQuery(u *url.URL, known string) (url.Values, error) {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, &limit.InputError{Field: "query", Problem: "cannot be parsed; write it like ?" + known + "=VALUE"}
	}
	for name, values := range query {
		if name != known {
			problem := "unknown parameter; expected " + known
			return nil, &limit.InputError{Field: fmt.Sprintf("%.60s", name), Problem: problem}
		}
		if len(values) > 1 {
			return nil, &limit.InputError{Field: name, Problem: "is given more than once"}
		}
	}
	return query, nil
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
