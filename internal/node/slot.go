package node

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/ringlimit/ringlimit/internal/node/volume"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/membership/bootstrap"
)

const (
	// adoptEvery is how often a node looks for abandoned slots. Instances that start together claim theirs sooner.
	adoptEvery = 3 * time.Second
	// adoptPatience is how long the end of a node waits for a disk that does not answer.
	adoptPatience = time.Second
)

// mayShareDataDir reports whether a platform may give all instances the same data directory.
func (c *Config) mayShareDataDir() bool {
	return c.DataDir != "" && c.joinName() != ""
}

// newNodeInSlot is newNode, with a slot in place of a data directory that may be shared.
func newNodeInSlot(cfg Config) (*Node, error) {
	if !cfg.mayShareDataDir() {
		return newNode(cfg)
	}
	slot, err := volume.Claim(cfg.DataDir, !cfg.Forwarder)
	if err != nil {
		return newNode(cfg) // the node reports what is wrong with the directory
	}
	cfg.slot = slot
	cfg.DataDir = slot.Dir()
	if slot.Number > 1 { // the name may come from the shared directory
		suffix := "." + strconv.Itoa(slot.Number)
		cfg.Name = cfg.Name[:min(len(cfg.Name), longestName-len(suffix))] + suffix
	}
	n, err := newNode(cfg)
	if err != nil {
		_ = slot.Release() // the caller needs to know why the node cannot start
		return nil, err
	}
	n.life.OnClose(slot.Release)
	return n, nil
}

// adoptAbandonedSlots takes over the counters that removed instances have left in a shared directory, until ctx ends.
func (n *Node) adoptAbandonedSlots(ctx context.Context) {
	if n.cfg.slot == nil || n.cfg.Forwarder {
		return
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.keepAdopting(ctx)
	}()
	<-ctx.Done()
	select {
	case <-ended:
	case <-time.After(adoptPatience):
	}
}

func (n *Node) keepAdopting(ctx context.Context) {
	adopt := func(dir string) error { return n.disk.Adopt(ctx, dir) }
	for failed := false; timing.Sleep(ctx, adoptEvery) == nil; {
		err := n.cfg.slot.AdoptAbandoned(adopt)
		if err != nil && !failed && ctx.Err() == nil {
			n.cfg.Logger.Warn("cannot take over the counters that another instance has left in the data directory; retrying", "error", err)
		}
		failed = err != nil
	}
}

// sameVolume is sameDisk for the other slots of a shared directory.
func (n *Node) sameVolume(others []bootstrap.Node) []membership.NodeID {
	if n.cfg.slot == nil {
		return nil
	}
	return n.cfg.slot.NamesPresent(func(name membership.NodeID) bool {
		return slices.ContainsFunc(others, func(o bootstrap.Node) bool { return !o.Silent && o.Name() == name })
	})
}
