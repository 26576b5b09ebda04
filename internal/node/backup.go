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
)

var errNamesChanged = errors.New("the cluster changed how it hashes names during the backup; try again")

// Backup writes the cluster's rules and counters. After an error, what was written cannot be restored.
func (n *Node) Backup(ctx context.Context, to io.Writer) error {
	if err := n.Serving(); err != nil {
		return err
	}
	key, known := n.namingKey()
	if !known {
		return errNoNamingKey
	}
	w, err := backup.NewWriter(to, n.backupHeader(key))
	if err != nil {
		return err
	}
	if err := n.writeBackup(ctx, w, key); err != nil {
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

func (n *Node) writeBackup(ctx context.Context, w *backup.Writer, key [16]byte) error {
	if err := n.rules.Backup(w.Rule); err != nil {
		return err
	}
	err := n.ListCounters(ctx, func(page *listing.Page) error {
		return w.Counters(backup.Block{At: time.Now(), Entries: slices.DeleteFunc(page.Entries, isUnused)})
	})
	if err != nil {
		return err
	}
	if now, _ := n.namingKey(); now != key {
		return errNamesChanged
	}
	return nil
}

// isUnused reports whether a counter is listed only because of its holds or its refund mark.
func isUnused(e owner.Entry) bool {
	s := e.State
	return e.Rule.Algorithm == limit.Concurrency || s.A == 0 && s.B == 0 && s.C == 0 && len(s.Log) == 0
}
