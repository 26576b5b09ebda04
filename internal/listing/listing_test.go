package listing

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/bubble"
	"github.com/ringlimit/ringlimit/membership"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/owner/transfer"
)

// staleRing is a cluster of two partitions whose ring names the node "a", while "b" decides.
type staleRing struct{ silent bool }

func (staleRing) Partitions() int             { return 2 }
func (staleRing) Owner(int) membership.NodeID { return "a" }
func (staleRing) Check() error                { return nil }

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
