package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/advice/diff"
	"github.com/ringlimit/ringlimit/internal/node/merging"
	"github.com/ringlimit/ringlimit/internal/node/roster"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rulestore/live"
	"github.com/ringlimit/ringlimit/internal/rulestore/rulebook"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

var errNamesChanged = errors.New("the cluster changed how it hashes names during the backup; try again")

// Backups takes and restores the backups of a node's cluster.
type Backups struct {
	Settings Settings
	Rules    *live.Rules
	Book     *rulebook.Book
	Roster   Roster
	Naming   Naming
	Counters Counters
	Host     Host
}

// Settings are the node's settings that a backup has to match, and where an upload is kept.
type Settings struct {
	DataDir        string
	Names          rules.Names
	IgnorePathCase bool
	IPv6Prefix     int
	// Rename gives a counter of an earlier release its current name.
	Rename func(*owner.Entry) bool
}

// Roster knows the members. The methods are documented in package roster.
type Roster interface {
	Me() membership.Member
	Others() []membership.Member
	View() *membership.View
}

// Naming has the cluster's naming key. The methods are documented at [merging.Cluster].
type Naming interface {
	NamingKey() (key [16]byte, ok bool)
	AdoptNaming(merging.NamingChange) ([]diff.Change, error)
}

// Counters reads and writes the counters of the whole cluster.
type Counters interface {
	// List fails if counters may be missing.
	List(context.Context, func(*listing.Page) error) error
	// ListHeld is like List, but also succeeds after the cluster has lost counters.
	ListHeld(context.Context, func(*listing.Page) error) error
	// ListPartial returns a listing that skips what it cannot read.
	ListPartial() *listing.Partial
	// Owner returns the owner of the counter with that name, or "".
	Owner(name []byte) membership.NodeID
	// Merge merges an encoded block into the counters of an owner, which may be this node.
	Merge(ctx context.Context, to membership.Member, block []byte, repeated bool) error
	// Flush returns when all owners have written their changed counters to disk.
	Flush(context.Context) error
}

// Host is the rest of the node.
type Host interface {
	// Serving returns nil while the node serves.
	Serving() error
	// Now reads the clock of the counters.
	Now() int64
	// Patience returns how much longer than usual the node waits, because it is short of CPU.
	Patience() time.Duration
	// CountRuleChange counts a change of the rules, or its failure, in the metrics.
	CountRuleChange(error)
}

// Take writes the cluster's rules and counters. If counters may be missing, the error is a *status.IncompleteError.
// After an error, what was written cannot be restored.
func (b *Backups) Take(ctx context.Context, to io.Writer) error {
	return b.write(to, func(w *Writer) error { return b.Counters.List(ctx, b.pageWriter(w)) })
}

// TakePartial is like Take, but if counters may be missing, it marks the backup as partial and returns the reason.
func (b *Backups) TakePartial(ctx context.Context, to io.Writer) (reason string, err error) {
	err = b.write(to, func(w *Writer) error {
		partial := b.Counters.ListPartial()
		if err := partial.List(ctx, b.pageWriter(w)); err != nil {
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
	if err := b.Host.Serving(); err != nil && !errors.Is(err, roster.ErrPartitioned) { // the listing reports a network partition
		return err
	}
	key, known := b.Naming.NamingKey()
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
	if keyNow, _ := b.Naming.NamingKey(); err == nil && keyNow != key {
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
		Names:          b.Settings.Names.String(),
		IgnorePathCase: b.Settings.IgnorePathCase,
		IPv6Prefix:     b.Settings.IPv6Prefix,
		PublicKeys:     b.Rules.HidesKeys(),
		BanSources:     b.Rules.BanSources(),
	}
	for _, raise := range b.Rules.RaisesForBackup(time.Now()) {
		h.AddRaise(raise)
	}
	if b.Settings.Names != rules.PlainNames {
		h.Naming = new(b.Rules.Store().Naming(key, time.Now()))
	}
	return h
}

// pageWriter returns a function that writes the pages of a listing to a backup.
func (b *Backups) pageWriter(w *Writer) func(*listing.Page) error {
	return func(page *listing.Page) error {
		return w.Counters(Block{At: time.Now(), Entries: slices.DeleteFunc(page.Entries, isUnused)})
	}
}

// isUnused reports whether a counter is listed only because of its holds or its refund mark.
func isUnused(e owner.Entry) bool {
	s := e.State
	return e.Rule.Algorithm == limit.Concurrency || s.A == 0 && s.B == 0 && s.C == 0 && len(s.Log) == 0
}
