package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
	"github.com/ringlimit/ringlimit/internal/listing"
	"github.com/ringlimit/ringlimit/internal/node/backups"
	"github.com/ringlimit/ringlimit/owner"
)

// restoreFlushTime is how long the members may take to write the restored counters to disk.
const restoreFlushTime = 2 * time.Minute

// BackupsOf returns the Backups of a node.
func BackupsOf(n *Node) *backups.Backups {
	return &backups.Backups{
		DataDir: n.cfg.DataDir, Names: n.cfg.Names, IgnorePathCase: n.cfg.IgnorePathCase, IPv6Prefix: n.ipv6Prefix(),
		Roster: n.roster, Cluster: n.cluster, Rules: n.rules, Book: n.Book, Namer: n.namer,
		Router: n.router, Pool: n.pool, Metrics: n.metrics, Clock: n.clock,
		Serving: n.Serving, Patience: n.driver.Patience, Merge: n.mergeRestored, Flush: n.flushCluster,
		List: n.ListCounters, ListHeld: HeldCounters(n), ListPartial: func() *listing.Partial { return PartialListing(n) },
	}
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

// flushCluster returns when all owners have written their changed counters to disk.
func (n *Node) flushCluster(ctx context.Context) error {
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
