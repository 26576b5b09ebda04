package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/rules"
)

// RestoreOptions change what [Backups.Restore] does. Set at most one of ReplaceRules and KeepRules.
type RestoreOptions struct {
	// DryRun checks the backup and reports what a restore would do, but changes nothing.
	DryRun bool
	// ReplaceRules writes the backup's rules even if the cluster has restored this backup before.
	ReplaceRules bool
	// KeepRules restores only the counters.
	KeepRules bool
	// Author is named in the history of the rules.
	Author string
}

// Restored is the result of [Backups.Restore].
type Restored struct {
	Created  time.Time     // when the backup was taken
	Changes  []diff.Change // the changes of the rules; empty in a dry run
	Counters int           // how many counters were merged
	Expired  int           // how many counters have ended since the backup

	Partial  string             // why the backup may lack counters; empty if it is complete
	Repeated bool               // the cluster has restored this backup before
	Added    []rules.EntityName // the items of the rules that the cluster did not have
	Replaced []rules.EntityName // the items that the cluster had in another form
	Skipped  []rules.EntityName // the items that differ from the backup, but were left alone
	Banned   []rules.EntityName // the entries of blocked among Added and Replaced that ban anew or for longer
	Effects  []string           // what the change of the rules means for clients, in sentences
	Warnings []string           // the effects that are probably not intended, and a warning if no other node has confirmed the restore
}

// restore is the state of one call of [Backups.Restore].
type restore struct {
	*Backups
	options RestoreOptions
	upload  *Upload
	result  Restored
}

// Restore merges a backup into the cluster. It changes nothing until it has checked the whole backup. If it fails
// later, the result says what has changed, and Restore can be called again. It never lowers a counter.
//
// The first restore of a backup replaces the items of the rules that have the same names. Restoring the same backup
// again leaves the rules alone, so that it does not undo later changes.
func (b *Backups) Restore(ctx context.Context, from io.Reader, options RestoreOptions) (Restored, error) {
	if options.ReplaceRules && options.KeepRules {
		return Restored{}, errors.New("a restore cannot both replace and keep the rules")
	}
	if err := b.checkRestorable(); err != nil {
		return Restored{}, err
	}
	upload, err := Receive(b.DataDir, from)
	if err != nil {
		return Restored{}, err
	}
	defer upload.Close()
	if err := b.checkSettings(&upload.Header); err != nil {
		return Restored{}, err
	}
	r := &restore{Backups: b, options: options, upload: upload, result: Restored{Created: upload.Created, Partial: upload.Partial}}
	if options.DryRun {
		err = r.preview(ctx)
	} else {
		err = r.run(ctx)
	}
	return r.result, err
}

func (r *restore) run(ctx context.Context) error {
	if err := r.restoreRules(ctx); err != nil {
		return err
	}
	merged, err := r.sendCounters(ctx)
	r.result.Counters = merged
	if err != nil {
		return fmt.Errorf("the counters are only partly restored, and it is safe to try again: %w", err)
	}
	r.result.Expired = r.upload.Counters - merged
	confirmation, err := r.Book.CommitRules(nil, r.Rules.NoteRestoreEnded)
	if confirmation.Unconfirmed {
		r.result.Warnings = append(r.result.Warnings, "no other node has confirmed the restore; the restored data may be lost if this node fails")
	}
	return err
}

// preview fills in the result without changing anything.
func (r *restore) preview(ctx context.Context) error {
	own, _ := r.Cluster.NamingKey()
	// A commit that writes nothing still fetches the latest rules.
	_, err := r.Rules.CommitIfChanged(func() error {
		_, err := r.planRules(merging.NamingChange{From: own, To: r.upload.Naming})
		return err
	})
	if err != nil {
		return err
	}
	err = r.upload.ReadCounters(func(b Block) error {
		b.Advance(time.Now())
		r.result.Counters += len(b.Entries)
		return ctx.Err()
	})
	r.result.Expired = r.upload.Counters - r.result.Counters
	return err
}

func conflict(format string, args ...any) error {
	return &ConflictError{Reason: fmt.Sprintf(format, args...)}
}

func (b *Backups) checkRestorable() error {
	if err := b.Serving(); err != nil {
		return err
	}
	_, known := b.Cluster.NamingKey()
	if !known {
		return errNoNamingKey
	}
	return nil
}

// checkSettings refuses a backup whose counters this cluster would look for under other names, because their clients
// would get a fresh quota.
func (b *Backups) checkSettings(h *Header) error {
	const advice = "the backup is from a cluster with %s: %v; start the nodes with the same setting"
	switch {
	case h.IgnorePathCase != b.IgnorePathCase:
		return conflict(advice, "ignore_path_case", h.IgnorePathCase)
	case h.IPv6Prefix != b.IPv6Prefix:
		return conflict(advice, "identity.ipv6_prefix", h.IPv6Prefix)
	}
	for _, m := range append(b.Roster.Others(), b.Roster.Me()) {
		if names := rules.Names(m.Names); names != rules.BothNames && names.String() != h.Names {
			return conflict(advice, "names", h.Names)
		}
	}
	return nil
}
