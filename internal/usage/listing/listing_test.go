package listing

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// staleRing is a cluster of two partitions whose ring names the node "a", while "b" decides.
type staleRing struct{ silent bool }

func (staleRing) Partitions() int             { return 2 }
func (staleRing) Owner(int) membership.NodeID { return "a" }
func (staleRing) Check() error                { return nil }

func (staleRing) Census(context.Context) (*Census, error) { return new(Census), nil }

func (c staleRing) Read(ctx context.Context, node membership.NodeID, partition int, from owner.Cursor) (owner.Page, error) {
	switch {
	case node == "a":
		return owner.Page{}, &transfer.NotMine{Hint: "b"}
	case c.silent && partition == 1:
		<-ctx.Done()
		return owner.Page{}, errors.New("no answer")
	}
	return owner.Page{Entries: make([]owner.Entry, 1), Next: from + 1, More: from < 2}, nil
}

func TestListFollowsHints(t *testing.T) {
	counters, done := 0, 0.0
	err := List(t.Context(), staleRing{}, func(page *Page) error {
		counters += len(page.Entries)
		done = page.Done
		return nil
	})
	if err != nil || counters != 6 || done != 1 {
		t.Errorf("listed %d counters, done %v, error %v", counters, done, err)
	}
}

func TestListFailsIfAPartitionCannotBeRead(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		began := time.Now()
		err := List(t.Context(), staleRing{silent: true}, func(*Page) error { return nil })
		if err == nil || !strings.Contains(err.Error(), "partition 1 could not be read for 20s: node b: no answer") {
			t.Errorf("the error is %v", err)
		}
		if waited := time.Since(began); waited < Patience || waited > Patience+askTime {
			t.Errorf("it gave up after %v", waited)
		}
	})
}

func TestListStopsWithItsCaller(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	pages := 0
	err := List(ctx, staleRing{}, func(*Page) error {
		pages++
		cancel()
		return nil
	})
	if !errors.Is(err, context.Canceled) || pages != 1 {
		t.Errorf("after %d pages, the error is %v", pages, err)
	}
}

// halfSilent is a cluster whose even partitions are on a node that never answers.
type halfSilent struct{ staleRing }

func (halfSilent) Partitions() int { return 100 }

func (halfSilent) Owner(partition int) membership.NodeID {
	return []membership.NodeID{"silent", "b"}[partition%2]
}

func (halfSilent) Read(ctx context.Context, node membership.NodeID, _ int, _ owner.Cursor) (owner.Page, error) {
	if node == "silent" {
		<-ctx.Done()
		return owner.Page{}, ctx.Err()
	}
	return owner.Page{Entries: make([]owner.Entry, 1)}, nil
}

func TestPartialListingWaitsOnlyOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		began, counters := time.Now(), 0
		partial := NewPartial(halfSilent{})
		err := partial.List(t.Context(), func(page *Page) error {
			counters += len(page.Entries)
			return nil
		})
		if waited := time.Since(began); err != nil || counters != 50 || waited > Patience+3*askTime {
			t.Errorf("listed %d counters in %v, with the error %v", counters, waited, err)
		}
		if missing, ok := errors.AsType[*status.IncompleteError](partial.Missing()); !ok || !strings.Contains(missing.Reason, "node silent") {
			t.Errorf("Missing() = %v", partial.Missing())
		}
	})
}

// losesOnTheWay is a cluster that reports a loss from its second census on.
type losesOnTheWay struct {
	staleRing
	censuses int
}

func (c *losesOnTheWay) Census(context.Context) (*Census, error) {
	c.censuses++
	if c.censuses == 1 {
		return new(Census), nil
	}
	return censusAfterLoss(), nil
}

func TestListNoticesALossWhileItRuns(t *testing.T) {
	err := List(t.Context(), new(losesOnTheWay), func(*Page) error { return nil })
	if !isIncomplete(err) {
		t.Errorf("the error is %v", err)
	}
}

// distant is a cluster with many partitions, each of which has three pages that take a millisecond to read.
type distant struct{ staleRing }

func (distant) Partitions() int { return 1000 }

func (c distant) Read(ctx context.Context, _ membership.NodeID, partition int, from owner.Cursor) (owner.Page, error) {
	time.Sleep(time.Millisecond)
	return c.staleRing.Read(ctx, "b", partition, from)
}

func TestListHeldReadsSeveralPartitionsAtATime(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		began, counters, done := time.Now(), 0, 0.0
		err := ListHeld(t.Context(), distant{}, allPartitions(distant{}), func(page *Page) error {
			counters += len(page.Entries)
			done = page.Done
			return nil
		})
		if waited := time.Since(began); err != nil || counters != 3000 || done != 1 || waited > 100*time.Millisecond {
			t.Errorf("listed %d counters in %v, done %v, error %v", counters, waited, done, err)
		}

		full, pages := errors.New("full"), 0
		err = ListHeld(t.Context(), distant{}, allPartitions(distant{}), func(*Page) error {
			pages++
			return full
		})
		if !errors.Is(err, full) || pages != 1 {
			t.Errorf("after %d pages, the error is %v", pages, err)
		}
		if err := ListHeld(t.Context(), staleRing{silent: true}, allPartitions(staleRing{}), func(*Page) error { return nil }); !isIncomplete(err) {
			t.Errorf("with a silent node, the error is %v", err)
		}
	})
}

func allPartitions(cluster Cluster) (all []int) {
	for partition := range cluster.Partitions() {
		all = append(all, partition)
	}
	return all
}
