// Package listing is internal machinery that reads all counters of a cluster, each of them once.
//
// It reads one partition after the other, page by page, from the node that decides for the partition at that
// moment. Within a partition, counters are ordered by their IDs, which are the same on all nodes. So if the
// partition moves between two pages, its new owner continues where the old one stopped. No node keeps any
// state for a listing.
//
// A listing is not a snapshot. Each page shows its counters as they are when it is read, and a counter that
// is created or expires meanwhile may be missing.
//
// If both nodes that have a counter fail, another node starts its partition without it, and the partition can be read
// like any other. So each node remembers such losses (see [Witness]), and a listing asks for them (see [Census]).
//
// This package carries no promise of compatibility.
package listing

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/timing"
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
	// censusPause is longer, because each try asks all owners.
	censusPause = 250 * time.Millisecond
	// parallelReads is how many partitions ListHeld reads at a time. There are thousands, and most of the time for a
	// small partition is the round trip.
	parallelReads = 32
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
	// Check returns an error if the listing cannot be completed, however long it waits. The error is a
	// *status.IncompleteError if a partial listing can go on.
	Check() error
	// Census asks all owners for their reports.
	Census(ctx context.Context) (*Census, error)
}

// List calls visit with all pages of the cluster. It stops at the first error, and returns visit's errors unchanged.
// If counters may be missing, the error is a *[status.IncompleteError].
func List(ctx context.Context, cluster Cluster, visit func(*Page) error) error {
	r := &reader{cluster: cluster}
	return r.list(ctx, visit)
}

// ListHeld is like List for some partitions, but does not ask whether the cluster has lost counters. It is for callers
// that need only the counters by which the cluster decides now. It reads several partitions at a time, so the cluster
// must be safe for concurrent use. It calls visit with one page at a time, in no fixed order and from several goroutines.
func ListHeld(ctx context.Context, cluster Cluster, partitions []int, visit func(*Page) error) error {
	turn := make(chan struct{}, 1) // not a mutex: visit may call other nodes, and waiting for a mutex blocks virtual time
	var complete int
	var visitErr error
	visitInTurn := func(page owner.Page) error {
		turn <- struct{}{}
		defer func() { <-turn }()
		if !page.More {
			complete++
		}
		if visitErr == nil {
			visitErr = visit(&Page{Page: page, Done: float64(complete) / float64(len(partitions))})
		}
		return visitErr
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	readers := min(parallelReads, len(partitions))
	results := make(chan error)
	for first := range readers {
		go func() {
			var err error
			r := &reader{cluster: cluster}
			for i := first; i < len(partitions) && err == nil; i += readers {
				err = r.readPartition(ctx, partitions[i], visitInTurn)
			}
			results <- err
		}()
	}
	var firstErr error
	for range readers {
		err := <-results
		if err != nil && firstErr == nil {
			firstErr = err
			cancel()
		}
	}
	return firstErr
}

// A Partial lists the counters that can be read, and remembers why others may be missing.
type Partial struct{ reader reader }

// NewPartial returns a partial listing of the cluster.
func NewPartial(cluster Cluster) *Partial {
	return &Partial{reader{cluster: cluster, partial: true, silent: map[membership.NodeID]bool{}}}
}

// List is like the function [List], but goes on if counters may be missing. It can be called several times.
func (p *Partial) List(ctx context.Context, visit func(*Page) error) error {
	return p.reader.list(ctx, visit)
}

// Missing returns a *[status.IncompleteError] if a call of List may have left out counters.
func (p *Partial) Missing() error { return p.reader.missing }

// reader is the state of a listing.
type reader struct {
	cluster Cluster

	partial bool                       // the listing goes on if counters may be missing
	missing error                      // the first reason why they may be missing
	gaveUp  bool                       // Patience has run out once, so later pages get only one try
	silent  map[membership.NodeID]bool // the nodes that have timed out since then
}

// list takes a census before the pages, so that it fails before it has produced anything. It takes another one
// afterward, because nodes may have failed in between.
func (r *reader) list(ctx context.Context, visit func(*Page) error) error {
	if err := r.takeCensus(ctx); err != nil {
		return err
	}
	if err := r.readPages(ctx, visit); err != nil {
		return err
	}
	return r.takeCensus(ctx)
}

func (r *reader) takeCensus(ctx context.Context) error {
	if r.missing != nil {
		return nil //nolint:nilerr // a partial listing goes on, and reports this error at its end
	}
	var census *Census
	err := r.retry(ctx, censusPause, "the members could not be asked", func() (err error) {
		census, err = r.cluster.Census(ctx)
		return err
	})
	if err == nil {
		err = census.Check()
	}
	return r.tolerate(err)
}

func (r *reader) readPages(ctx context.Context, visit func(*Page) error) error {
	partitions := r.cluster.Partitions()
	for partition := range partitions {
		err := r.readPartition(ctx, partition, func(page owner.Page) error {
			complete := partition
			if !page.More {
				complete++
			}
			return visit(&Page{Page: page, Done: float64(complete) / float64(partitions)})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) readPartition(ctx context.Context, partition int, visit func(owner.Page) error) error {
	for from := owner.Cursor(0); ; {
		page, err := r.readPage(ctx, partition, from)
		if err != nil {
			return err
		}
		if err := visit(page); err != nil || !page.More {
			return err
		}
		from = page.Next
	}
}

// readPage returns a page. If a partial listing cannot read it, the page is empty and ends the partition.
func (r *reader) readPage(ctx context.Context, partition int, from owner.Cursor) (page owner.Page, err error) {
	err = r.retry(ctx, retryPause, fmt.Sprintf("partition %d could not be read", partition), func() (err error) {
		page, err = r.askOwner(ctx, partition, from)
		return err
	})
	return page, r.tolerate(err)
}

// retry calls try until it succeeds, or Patience is over.
func (r *reader) retry(ctx context.Context, pause time.Duration, failure string, try func() error) error {
	deadline := time.Now().Add(Patience)
	for {
		err := try()
		// The check follows the try, so that it also covers the last page.
		if fatal := errors.Join(ctx.Err(), r.tolerate(r.cluster.Check())); fatal != nil {
			return fatal
		}
		if err == nil || isIncomplete(err) {
			return err
		}
		if r.gaveUp || time.Now().After(deadline) {
			r.gaveUp = true
			return &status.IncompleteError{Reason: fmt.Sprintf("%s for %v: %v", failure, Patience, err)}
		}
		if err := timing.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// tolerate returns err, unless it only says that a partial listing is incomplete.
func (r *reader) tolerate(err error) error {
	if !r.partial || !isIncomplete(err) {
		return err
	}
	if r.missing == nil {
		r.missing = err
	}
	return nil
}

func isIncomplete(err error) bool {
	_, is := errors.AsType[*status.IncompleteError](err)
	return is
}

// askOwner asks the owner in the ring, and then the node that the owner names instead of itself.
func (r *reader) askOwner(ctx context.Context, partition int, from owner.Cursor) (owner.Page, error) {
	node := r.cluster.Owner(partition)
	if node == "" {
		return owner.Page{}, errors.New("no node owns it")
	}
	page, err := r.ask(ctx, node, partition, from)
	if elsewhere, ok := errors.AsType[*transfer.NotMine](err); ok && elsewhere.Hint != "" {
		return r.ask(ctx, elsewhere.Hint, partition, from)
	}
	return page, err
}

func (r *reader) ask(ctx context.Context, node membership.NodeID, partition int, from owner.Cursor) (owner.Page, error) {
	if r.silent[node] {
		return owner.Page{}, fmt.Errorf("node %s does not answer", node)
	}
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	page, err := r.cluster.Read(ctx, node, partition, from)
	if err == nil {
		return page, nil
	}
	if r.gaveUp && ctx.Err() != nil {
		r.silent[node] = true
	}
	return owner.Page{}, fmt.Errorf("node %s: %w", node, err)
}
