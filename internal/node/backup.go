package node

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/listing"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
	"github.com/ringlimit/ringlimit/status"
)

var errNamesChanged = errors.New("the cluster changed how it hashes names during the backup; try again")

// Backups takes and restores the backups of a node's cluster.
type Backups struct{ node *Node }

// BackupsOf returns the Backups of a node.
func BackupsOf(n *Node) Backups { return Backups{n} }

// Take writes the cluster's rules and counters. If counters may be missing, the error is a *status.IncompleteError.
// After an error, what was written cannot be restored.
func (b Backups) Take(ctx context.Context, to io.Writer) error {
	return b.write(to, func(w *backup.Writer) error { return b.node.ListCounters(ctx, pageWriter(w)) })
}

// TakePartial is like Take, but if counters may be missing, it marks the backup as partial and returns the reason.
func (b Backups) TakePartial(ctx context.Context, to io.Writer) (reason string, err error) {
	err = b.write(to, func(w *backup.Writer) error {
		partial := PartialListing(b.node)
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

func (b Backups) write(to io.Writer, writeCounters func(*backup.Writer) error) error {
	n := b.node
	if err := n.Serving(); err != nil && !errors.Is(err, ErrPartitioned) { // the listing reports a network partition
		return err
	}
	key, known := n.cluster.NamingKey()
	if !known {
		return errNoNamingKey
	}
	w, err := backup.NewWriter(to, n.backupHeader(key))
	if err != nil {
		return err
	}
	err = n.rules.Backup(w.Rule)
	if err == nil {
		err = writeCounters(w)
	}
	if keyNow, _ := n.cluster.NamingKey(); err == nil && keyNow != key {
		err = errNamesChanged
	}
	if err != nil {
		w.Fail(err)
		return err
	}
	return w.Finish()
}

func (n *Node) backupHeader(key [16]byte) backup.Header {
	h := backup.Header{
		ID:             rand.Text(),
		Created:        time.Now().UTC().Truncate(time.Second),
		Names:          n.cfg.Names.String(),
		IgnorePathCase: n.cfg.IgnorePathCase,
		IPv6Prefix:     n.ipv6Prefix(),
		BanSources:     n.rules.BanSources(),
		Raises:         n.rules.RaisesForBackup(time.Now()),
	}
	if n.namer != nil {
		h.Naming = new(n.rules.Store().Naming(key, time.Now()))
	}
	return h
}

func (n *Node) ipv6Prefix() int {
	if n.cfg.Identity == nil {
		return rules.DefaultIPv6Prefix
	}
	return n.cfg.Identity.IPv6Prefix()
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
