package node

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/node/budget"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
	"github.com/ringlimit/ringlimit/owner/disk"
)

// openDisk makes the part that keeps counters in the data directory. Without one there is none.
func (n *Node) openDisk() {
	if n.cfg.DataDir == "" {
		return
	}
	n.disk = disk.New(disk.Config{
		DataDir:    n.cfg.DataDir,
		Node:       n.cfg.Name,
		Boot:       n.cfg.Boot.String(),
		Clusters:   n.rules.Clusters,
		Table:      n.table,
		Fallback:   n.fallback.Kept(),
		CopyMemory: budget.Divide(n.cfg.Memory).DiskCopies,
		Partitions: n.cfg.Ring.Partitions,
		Partition:  n.nobody.Partition, // the same in every ring
		Seed:       n.seed,
		Rename:     n.renamer(n.cfg.hidesConfiguredKeys()),
		Keep:       n.driver.Keep,
		Now:        n.clock.Now,
		Observer:   n.metrics,
		Logger:     n.cfg.Logger,
	})
	n.driver.UseDisk(n.disk)
}

// loadDisk records the node's name in the data directory, and reads the counters that are there. The node
// must not serve yet.
func (n *Node) loadDisk(ctx context.Context) {
	n.files.RecordName(n.roster.Original().Name())
	if n.tenancy.caughtUp != nil {
		select {
		case <-n.tenancy.caughtUp:
		case <-ctx.Done():
		}
		return
	}
	if n.disk != nil {
		n.disk.Load(ctx)
		<-n.disk.Started() // Run has its own goroutine; wait until it has started
	}
}

// reloadDisk reads them once more, after this node has lost them.
func (n *Node) reloadDisk(ctx context.Context) {
	if n.disk != nil && !n.tenancy.follows.Load() {
		n.disk.Reload(ctx)
	}
}

// runDisk writes counters until ctx ends.
func (n *Node) runDisk(ctx context.Context) {
	if n.disk == nil {
		return
	}
	if n.tenancy.follows.Load() && !n.follow(ctx) {
		return
	}
	if n.tenancy.claim != nil {
		n.life.Background().Go(func() { n.answerFollowers(ctx) })
	}
	n.disk.Run(ctx)
}

// flushDisk returns when the counters that have changed or arrived are on disk.
func (n *Node) flushDisk(ctx context.Context) error {
	if n.disk == nil || n.tenancy.follows.Load() {
		return nil
	}
	if n.life.State().Leaving() { // a stand-in learns whether its disk works only when it has something to write
		acquiring, cancel := context.WithTimeout(ctx, diskTestTime/2)
		defer cancel()
		n.driver.AwaitPartitions(acquiring)
	}
	return n.disk.Flush(ctx)
}

// finishDisk writes all counters that this node still has. Nothing may be decided any more. The
// error says how many are not on disk.
func (n *Node) finishDisk(ctx context.Context) error {
	if n.disk == nil {
		return nil
	}
	if n.tenancy.follows.Load() {
		return n.leaveToTenant(ctx)
	}
	return n.disk.Finish(ctx)
}

// sameDisk returns the names of the nodes that ran on this node's data directory, if the directory's counters
// are here: this node has read them, or another node that waits has the directory. The result is empty while
// a process that is out of sight has it, unless this node follows that process.
func (n *Node) sameDisk(others []bootstrap.Node) []membership.NodeID {
	if n.disk == nil {
		return nil
	}
	names := bootstrap.RecordedNames(n.cfg.DataDir)
	if n.cfg.hasDefaultDataDir() && n.cfg.firstProcess == "" {
		// Nodes that have joined this node probably have no disk, so a wait for them would save no counter.
		return append(names, n.cfg.formerMembers()...)
	}
	shares := func(o bootstrap.Node) bool { return !o.Silent && slices.Contains(names, o.Name()) }
	if n.disk.Loaded() || n.tenancy.follows.Load() && n.cfg.firstProcess == "" || slices.ContainsFunc(others, shares) {
		return names
	}
	return nil
}
