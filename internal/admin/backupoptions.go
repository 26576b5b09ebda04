package admin

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strconv"

	"github.com/ringlimit/ringlimit/limit"
)

// DryRunRestorePath is like [RestorePath], but changes nothing.
const DryRunRestorePath = DryRunPrefix + "restore"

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
	Restored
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

// readPartial reads the query of a backup.
func readPartial(u *url.URL) (bool, error) {
	query, err := readBackupQuery(u, "partial")
	if err != nil {
		return false, err
	}
	return readBackupFlag(query, "partial")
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

func readBackupFlag(query url.Values, name string) (bool, error) {
	if !query.Has(name) {
		return false, nil
	}
	value, err := strconv.ParseBool(query.Get(name))
	if err != nil {
		return false, &limit.InputError{Field: name, Problem: "must be true or false"}
	}
	return value, nil
}

// takeBackup writes the backup that a URL asks for.
func (s *server) takeBackup(ctx context.Context, u *url.URL, by Author, to io.Writer) error {
	partial, err := readPartial(u)
	if err != nil {
		return err
	}
	if partial {
		return s.Cluster.PartialBackup(ctx, by, to)
	}
	return s.Cluster.Backup(ctx, by, to)
}

// restoreBackup restores a backup with the options in a URL.
func (s *server) restoreBackup(ctx context.Context, u *url.URL, by Author, from io.Reader) (RestoreReport, error) {
	options, err := readRestoreOptions(u)
	if err != nil {
		return RestoreReport{}, err
	}
	return s.Cluster.Restore(ctx, by, from, options)
}
