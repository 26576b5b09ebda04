package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/backup"
)

// restoreFlushTime is how long the members may take to write the restored counters to disk.
const restoreFlushTime = 2 * time.Minute

// Backups returns what takes and restores the backups of the node's cluster.
func (n *Node) Backups() *backup.Backups {
	return &backup.Backups{
		DataDir: n.cfg.DataDir, Names: n.cfg.Names, IgnorePathCase: n.cfg.IgnorePathCase, IPv6Prefix: n.ipv6Prefix(),

		Rules:    n.rules,
		Book:     n.Book,
		Roster:   n.roster,
		Cluster:  n.cluster,
		Driver:   n.driver,
		Router:   n.router,
		Pool:     n.pool,
		Counters: n.gatherer,

		Rename:          n.renamer(n.cfg.hidesConfiguredKeys() || n.countsCredentials()),
		Serving:         n.whyNotServing,
		Flush:           n.flushCluster,
		Now:             n.clock.Now,
		CountRuleChange: n.metrics.RuleChange,
	}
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
