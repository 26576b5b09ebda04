package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/backup/backups"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
)

// restoreFlushTime is how long the members may take to write the restored counters to disk.
const restoreFlushTime = 2 * time.Minute

// Backups returns what takes and restores the backups of the node's cluster.
func (n *Node) Backups() *backups.Backups {
	return &backups.Backups{
		Settings: backups.Settings{
			DataDir: n.cfg.DataDir, Names: n.cfg.Names, IgnorePathCase: n.cfg.IgnorePathCase, IPv6Prefix: n.ipv6Prefix(),
			Rename: n.renamer(n.cfg.hidesConfiguredKeys() || n.countsCredentials()),
		},
		Rules:    n.rules,
		Book:     n.Book,
		Roster:   n.roster,
		Naming:   n.cluster,
		Counters: backupCounters{n},
		Host:     backupHost{n},
	}
}

// backupHost implements backups.Host.
type backupHost struct{ node *Node }

func (h backupHost) Serving() error            { return h.node.whyNotServing() }
func (h backupHost) Now() int64                { return h.node.clock.Now() }
func (h backupHost) Patience() time.Duration   { return h.node.driver.Patience() }
func (h backupHost) CountRuleChange(err error) { h.node.metrics.RuleChange(err) }

// backupCounters implements backups.Counters.
type backupCounters struct{ node *Node }

func (c backupCounters) List(ctx context.Context, visit func(*listing.Page) error) error {
	return c.node.ListCounters(ctx, visit)
}

func (c backupCounters) ListHeld(ctx context.Context, visit func(*listing.Page) error) error {
	return c.node.listHeldCounters(ctx, visit)
}

func (c backupCounters) ListPartial() *listing.Partial { return c.node.partialListing() }

func (c backupCounters) Owner(name []byte) membership.NodeID {
	_, id, _ := c.node.router.Locate(name)
	return id
}

func (c backupCounters) Merge(ctx context.Context, to membership.Member, block []byte, repeated bool) error {
	if to.ID == c.node.id() {
		return c.node.mergeRestored(ctx, block, repeated)
	}
	return c.node.pool.Restore(ctx, to, block, repeated)
}

func (c backupCounters) Flush(ctx context.Context) error {
	n := c.node
	var errs []error
	for id, err := range n.flushOthers(ctx, n.driver.Receivers(), restoreFlushTime) {
		if _, isMember := n.roster.View().Find(id); err != nil && isMember {
			errs = append(errs, fmt.Errorf("node %s: %w", id, err))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, restoreFlushTime)
	defer cancel()
	if err := n.flushDisk(ctx); err != nil {
		errs = append(errs, fmt.Errorf("node %s cannot write the counters to disk: %w", n.Name(), err))
	}
	return errors.Join(errs...)
}

// mergeRestored merges a block of a backup into the counters that this node holds.
//
// The first time, the backup's usage is new to this cluster, so no refund that was made here may be taken out of it.
// When the same backup is restored again, its counters are merely old copies, which must not undo a later reset.
func (n *Node) mergeRestored(ctx context.Context, encoded []byte, repeated bool) error {
	block, err := backup.DecodeBlock(encoded)
	if err != nil {
		return err
	}
	block.Advance(time.Now())
	if !repeated {
		for i := range block.Entries {
			block.Entries[i].Origin = owner.Firsthand
		}
	}
	return n.driver.Restore(ctx, block.Entries, n.cluster.Locate)
}
