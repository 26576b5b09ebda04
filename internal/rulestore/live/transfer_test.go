package live

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringlimit/ringlimit/internal/testkit/bubble"
)

const batchSize = 100

// inBatches yields copies of the entries, and then waits for end to be closed.
func inBatches(entries []Entry, end <-chan struct{}) func(yield func([]Entry) bool) {
	return func(yield func([]Entry) bool) {
		for batch := range slices.Chunk(entries, batchSize) {
			if !yield(slices.Clone(batch)) {
				return
			}
		}
		<-end
	}
}

func entriesOfLargeTransfer() []Entry {
	entries := make([]Entry, largeTransfer+3*batchSize)
	for i := range entries {
		entries[i] = Entry{Name: client(time.Duration(i).String()), Version: Version{Count: 1, Node: "a"}}
	}
	return entries
}

func TestLargeTransfersTakeTurns(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		entries := entriesOfLargeTransfer()
		s := NewStore("b")
		firstEnds, ended := make(chan struct{}), make(chan struct{})
		close(ended)
		var first, second []Entry
		go func() { first, _ = s.Collect(t.Context(), inBatches(entries, firstEnds)) }()
		synctest.Wait()
		go func() { second, _ = s.Collect(t.Context(), inBatches(entries, ended)) }()

		if small, err := s.Collect(t.Context(), inBatches(entries[:largeTransfer], ended)); len(small) != largeTransfer || err != nil {
			t.Errorf("a small transfer has %d entries, %v", len(small), err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if part, err := s.Collect(ctx, inBatches(entries, ended)); len(part) != largeTransfer || !errors.Is(err, ctx.Err()) || err == nil {
			t.Errorf("a transfer that never got its turn has %d entries, %v", len(part), err)
		}

		if _, _, err := s.Merge(entries[:len(entries)-1]); err != nil {
			t.Fatal(err)
		}
		close(firstEnds)
		synctest.Wait()
		if len(first) != len(entries) || len(second) != largeTransfer+1 || second[largeTransfer].Name != entries[len(entries)-1].Name {
			t.Errorf("the transfers have %d and %d of %d entries", len(first), len(second), len(entries))
		}
	})
}

func TestASlowTransferLosesItsTurn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		entries := entriesOfLargeTransfer()
		s := NewStore("b")
		slowEnds, ended := make(chan struct{}), make(chan struct{})
		close(ended)
		var slow []Entry
		go func() { slow, _ = s.Collect(t.Context(), inBatches(entries, slowEnds)) }()
		synctest.Wait()

		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), pullTimeout)
		defer cancel()
		fast, err := s.Collect(ctx, inBatches(entries, ended))
		if waited := time.Since(start); err != nil || len(fast) != len(entries) || waited != maxTurn {
			t.Errorf("after %v, the fast transfer has %d of %d entries, %v", waited, len(fast), len(entries), err)
		}

		close(slowEnds)
		synctest.Wait()
		if len(slow) != len(entries) {
			t.Errorf("the slow transfer has %d of %d entries", len(slow), len(entries))
		}
	})
}

func TestAStoreWithoutEntriesLacksAll(t *testing.T) {
	giver := storeWith(t, "a", "x", "y")
	remove(t, giver, tier("x"))
	since, _, ok := giver.Since(0)
	for _, entries := range [][]Entry{since, allEntries(giver)} {
		s := NewStore("b")
		if _, _, err := s.Merge(entries); err != nil || !ok || s.Summary() != giver.Summary() {
			t.Errorf("got %+v, want %+v; %v", s.Summary(), giver.Summary(), err)
		}
	}
}

func TestMergeLeavesItsArgumentAlone(t *testing.T) {
	entries := []Entry{{Name: tier("b"), Version: Version{Count: 1, Node: "z"}, Body: limits(1)}, {Name: tier("a"), Version: Version{Count: 1, Node: "z"}, Body: limits(1)}}
	if _, _, err := NewStore("a").Merge(entries); err != nil || entries[0].Name != tier("b") {
		t.Errorf("got %v, %v", entries, err)
	}
}
