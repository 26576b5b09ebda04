package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/forward/peerrpc"
	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/gather"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/driver"
)

var errNamesChanged = errors.New("the cluster changed how it hashes names during the backup; try again")

// Backups takes and restores the backups of a node's cluster.
type Backups struct {
	DataDir string // where an upload is kept

	// A backup has to match these settings of the node.
	Names          rules.Names
	IgnorePathCase bool
	IPv6Prefix     int

	Rules    *live.Rules
	Book     *rulebook.Book
	Roster   *roster.Roster
	Cluster  *merging.Cluster
	Driver   *driver.Driver
	Router   *forward.Router
	Pool     *peerrpc.Pool
	Counters *gather.Gatherer

	Rename          func(*owner.Entry) bool     // gives a counter of an earlier release its current name
	Serving         func() error                // says why the node does not serve
	Flush           func(context.Context) error // returns when all owners have written their changed counters to disk
	Now             func() int64                // the clock of the counters
	CountRuleChange func(error)                 // counts a change of the rules, or its failure, in the metrics
}

// Take writes the cluster's rules and counters. If counters may be missing, the error is a *status.IncompleteError.
// After an error, what was written cannot be restored.
func (b *Backups) Take(ctx context.Context, to io.Writer) error {
	return b.write(to, func(w *Writer) error { return listing.List(ctx, b.Counters.Reader(), w.page) })
}

// TakePartial is like Take, but if counters may be missing, it marks the backup as partial and returns the reason.
func (b *Backups) TakePartial(ctx context.Context, to io.Writer) (reason string, err error) {
	err = b.write(to, func(w *Writer) error {
		partial := listing.NewPartial(b.Counters.Reader())
		if err := partial.List(ctx, w.page); err != nil {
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

func (b *Backups) write(to io.Writer, writeCounters func(*Writer) error) error {
	if err := b.Serving(); err != nil && !errors.Is(err, roster.ErrPartitioned) { // the listing reports a network partition
		return err
	}
	key, known := b.Cluster.NamingKey()
	if !known {
		return errNoNamingKey
	}
	w, err := NewWriter(to, b.backupHeader(key))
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

func (b *Backups) backupHeader(key [16]byte) Header {
	h := Header{
		ID:             rand.Text(),
		Created:        time.Now().UTC().Truncate(time.Second),
		Names:          b.Names.String(),
		IgnorePathCase: b.IgnorePathCase,
		IPv6Prefix:     b.IPv6Prefix,
		PublicKeys:     b.Rules.HidesKeys(),
		BanSources:     b.Rules.BanSources(),
	}
	for _, raise := range b.Rules.RaisesForBackup(time.Now()) {
		h.AddRaise(raise)
	}
	if b.Names != rules.PlainNames {
		h.Naming = new(b.Rules.Store().Naming(key, time.Now()))
	}
	return h
}

// page writes a page of a listing.
func (w *Writer) page(page *listing.Page) error {
	return w.Counters(Block{At: time.Now(), Entries: slices.DeleteFunc(page.Entries, isUnused)})
}

// isUnused reports whether a counter is listed only because of its holds or its refund mark.
func isUnused(e owner.Entry) bool {
	s := e.State
	return e.Rule.Algorithm == limit.Concurrency || s.A == 0 && s.B == 0 && s.C == 0 && len(s.Log) == 0
}
