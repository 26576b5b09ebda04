// Package listing reads all counters of a cluster, each of them once.
//
// It reads one partition after the other, page by page, from the node that decides for the partition at that
// moment. Within a partition, counters are ordered by their IDs, which are the same on all nodes. So if the
// partition moves between two pages, its new owner continues where the old one stopped. No node keeps any
// state for a listing.
//
// A listing is not a snapshot. Each page shows its counters as they are when it is read, and a counter that
// is created or expires meanwhile may be missing.
package listing

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/base/wait"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

const (
	// Patience is how long a listing tries to read one page. It outlasts a failover.
	Patience = 20 * time.Second
	// askTime is how long one node has to answer, before the listing looks for another owner.
	askTime = 3 * time.Second
	// retryPause is about as long as a partition takes to change hands.
	retryPause = 10 * time.Millisecond
)

// A Page is some counters of one partition. It may be empty, and its receiver may keep it.
type Page struct {
	owner.Page
	// Done is the share of the partitions that are complete with this page, from 0 to 1.
	Done float64
}

// A Cluster is what a listing reads from.
type Cluster interface {
	// Partitions returns the number of partitions.
	Partitions() int
	// Owner returns the node that should decide for a partition, or "" if there is none.
	Owner(partition int) membership.NodeID
	// Read asks a node for a page. If the node does not decide for the partition, the error is a *transfer.NotMine.
	Read(ctx context.Context, node membership.NodeID, partition int, from owner.Cursor) (owner.Page, error)
	// Check returns an error if the listing cannot be completed, however long it waits.
	Check() error
}

// List calls visit with all pages of the cluster. It stops at the first error, and returns visit's errors unchanged.
func List(ctx context.Context, cluster Cluster, visit func(*Page) error) error {
	partitions := cluster.Partitions()
	for partition := range partitions {
		for from, more := owner.Cursor(0), true; more; {
			page, err := readPage(ctx, cluster, partition, from)
			if err != nil {
				return err
			}
			from, more = page.Next, page.More
			complete := partition
			if !more {
				complete++
			}
			if err := visit(&Page{Page: page, Done: float64(complete) / float64(partitions)}); err != nil {
				return err
			}
		}
	}
	return nil
}

// readPage asks for a page until a node gives it, or Patience is over.
func readPage(ctx context.Context, cluster Cluster, partition int, from owner.Cursor) (owner.Page, error) {
	deadline := time.Now().Add(Patience)
	for {
		page, err := askOwner(ctx, cluster, partition, from)
		// The check follows the read, so that it also covers the last page.
		if fatal := errors.Join(ctx.Err(), cluster.Check()); fatal != nil {
			return owner.Page{}, fatal
		}
		if err == nil {
			return page, nil
		}
		if time.Now().After(deadline) {
			return owner.Page{}, fmt.Errorf("partition %d could not be read for %v: %w", partition, Patience, err)
		}
		if err := wait.Sleep(ctx, retryPause); err != nil {
			return owner.Page{}, err
		}
	}
}

// askOwner asks the owner in the ring, and then the node that the owner names instead of itself.
func askOwner(ctx context.Context, cluster Cluster, partition int, from owner.Cursor) (owner.Page, error) {
	node := cluster.Owner(partition)
	if node == "" {
		return owner.Page{}, errors.New("no node owns it")
	}
	page, err := ask(ctx, cluster, node, partition, from)
	if elsewhere, ok := errors.AsType[*transfer.NotMine](err); ok && elsewhere.Hint != "" {
		return ask(ctx, cluster, elsewhere.Hint, partition, from)
	}
	return page, err
}

func ask(ctx context.Context, cluster Cluster, node membership.NodeID, partition int, from owner.Cursor) (owner.Page, error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	page, err := cluster.Read(ctx, node, partition, from)
	if err != nil {
		return owner.Page{}, fmt.Errorf("node %s: %w", node, err)
	}
	return page, nil
}
