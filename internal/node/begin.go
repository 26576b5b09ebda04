package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/forward"
)

// ErrServing is found in the error of Begin if a member serves already.
var ErrServing = errors.New("serves already, and nodes that wait join it")

// Begin has a node that waits for others serve with those that are here. What the counters of the
// others had used up is given once more. It returns when the node serves, or when ctx ends, and
// then says what it waits for.
func (n *Node) Begin(ctx context.Context) error {
	for _, m := range n.Members() {
		if m.Owns() {
			return fmt.Errorf("%s %w", m.ID, ErrServing)
		}
	}
	if n.cfg.Forwarder {
		return errNobodyOwns
	}
	if n.Serving() == nil { // the members show that a moment later
		return fmt.Errorf("%s %w", n.id(), ErrServing)
	}
	n.entry.told.Store(true)
	signal(n.entry.news)
	again := time.NewTicker(searchEvery)
	defer again.Stop()
	for n.entry.progress.Load().state != serving {
		select {
		case <-again.C:
			if n.leaving.Load() {
				return forward.ErrLeft
			}
		case <-ctx.Done():
			return fmt.Errorf("not yet: %s", n.entry.progress.Load().reason)
		}
	}
	return nil
}
