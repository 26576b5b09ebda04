// Package backups takes and restores the backups of a cluster. Package internal/backup has their format.
package backups

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/listing"
	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/node/rulebook"
	"github.com/ringlimit/ringlimit/internal/observe/metrics"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/rules/live"
	"github.com/ringlimit/ringlimit/status"
)

var errNamesChanged = errors.New("the cluster changed how it hashes names during the backup; try again")

// Backups takes and restores the backups of a node's cluster.
type Backups struct {
	// These are the settings on which the names of counters depend.
	DataDir        string
	Names          rules.Names
	IgnorePathCase bool
	IPv6Prefix     int

	Roster  *roster.Roster
	Cluster *merging.Cluster
	Rules   *live.Rules
	Book    *rulebook.Book
	Namer   *rules.Namer // nil if clients are counted by their keys
	Router  *forward.Router
	Pool    *peerrpc.Pool
	Metrics *metrics.Metrics
	Clock   *limit.Clock

	Serving  func() error
	Patience func() time.Duration
	Merge    func(ctx context.Context, block []byte, repeated bool) error // into this node's counters
	Flush    func(context.Context) error                                  // the counters of all owners

	List, ListHeld func(context.Context, func(*listing.Page) error) error
	ListPartial    func() *listing.Partial
}

// Take writes the cluster's rules and counters. If counters may be missing, the error is a *status.IncompleteError.
// After an error, what was written cannot be restored.
func (b *Backups) Take(ctx context.Context, to io.Writer) error {
	return b.write(to, func(w *backup.Writer) error { return b.List(ctx, pageWriter(w)) })
}

// TakePartial is like Take, but if counters may be missing, it marks the backup as partial and returns the reason.
func (b *Backups) TakePartial(ctx context.Context, to io.Writer) (reason string, err error) {
	err = b.write(to, func(w *backup.Writer) error {
		partial := b.ListPartial()
		if err := partial.List(ctx, pageWriter(w)); err != nil {
			return err
		}
		incomplete, isPartial := errors.AsType[*status.IncompleteError](partial.Missing())
		if !isPartial {
			return nil
		}
		reason = incomplete.Reason
		return w.MarkPartial(reason)
	})
	return reason, err
}

func (b *Backups) write(to io.Writer, writeCounters func(*backup.Writer) error) error {
	if err := b.Serving(); err != nil && !errors.Is(err, roster.ErrPartitioned) { // the listing reports a network partition
		return err
	}
	key, known := b.Cluster.NamingKey()
	if !known {
		return errNoNamingKey
	}
	w, err := backup.NewWriter(to, b.backupHeader(key))
	if err != nil {
		return err
	}
	err = b.Rules.Backup(w.Rule)
	if err == nil {
		err = writeCounters(w)
	}
	if keyNow, _ := b.Cluster.NamingKey(); err == nil && keyNow != key {
		err = errNamesChanged
	}
	if err != nil {
		w.Fail(err)
		return err
	}
	return w.Finish()
}

func (b *Backups) backupHeader(key [16]byte) backup.Header {
	h := backup.Header{
		ID:             rand.Text(),
		Created:        time.Now().UTC().Truncate(time.Second),
		Names:          b.Names.String(),
		IgnorePathCase: b.IgnorePathCase,
		IPv6Prefix:     b.IPv6Prefix,
		BanSources:     b.Rules.BanSources(),
		Raises:         b.Rules.RaisesForBackup(time.Now()),
	}
	if b.Namer != nil {
		h.Naming = new(b.Rules.Store().Naming(key, time.Now()))
	}
	return h
}

// pageWriter returns a function that writes the pages of a listing to a backup.
func pageWriter(w *backup.Writer) func(*listing.Page) error {
	return func(page *listing.Page) error {
		return w.Counters(backup.Block{At: time.Now(), Entries: slices.DeleteFunc(page.Entries, isUnused)})
	}
}

// isUnused reports whether a counter is listed only because of its holds or its refund mark.
func isUnused(e owner.Entry) bool {
	s := e.State
	return e.Rule.Algorithm == limit.Concurrency || s.A == 0 && s.B == 0 && s.C == 0 && len(s.Log) == 0
}
