package live

import (
	"context"
	"iter"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/rulestore/replicated"
)

// A node that joins asks all members for all rules at once, so that it never waits for a member that hangs. This file
// keeps that from taking several times the memory of the rules, on either side.

// largeTransfer is the number of entries from which a transfer has to wait for its turn.
const largeTransfer = 5_000

// maxTurn is how long a large transfer can keep the others waiting. A slower one continues beside the next.
const maxTurn = 5 * time.Second

// All returns what a store without entries lacks, and the digest that it then includes. It needs far less memory than
// [Store.Newer]. The bodies are shared; do not change them.
func (s *Store) All() (entries iter.Seq[Entry], digest uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries.Snapshot(), s.Summary().Digest
}

// Collect gathers the batches of a transfer from another node, for [Store.Merge]. Large transfers take turns, and
// leave out the entries that the store has by then. If ctx ends while Collect waits for its turn, it returns the
// entries so far with an error. It may change the batches.
func (s *Store) Collect(ctx context.Context, batches iter.Seq[[]Entry]) ([]Entry, error) {
	var kept [][]Entry
	count, hasTurn := 0, false
	for batch := range batches {
		if count >= largeTransfer && !hasTurn {
			endTurn, err := s.takeTurn(ctx)
			if err != nil {
				return slices.Concat(kept...), err
			}
			defer endTurn()
			hasTurn = true
		}
		if hasTurn {
			batch = s.lacking(batch)
		}
		for i := 1; i < len(batch); i++ {
			batch[i] = replicated.Share(batch[i], batch[i-1])
		}
		kept = append(kept, batch)
		count += len(batch)
	}
	return slices.Concat(kept...), nil
}

// takeTurn waits until a large transfer may continue. The turn lasts until end is called, or for maxTurn at most.
func (s *Store) takeTurn(ctx context.Context) (end func(), err error) {
	select {
	case s.transferTurn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	release := sync.OnceFunc(func() { <-s.transferTurn })
	timeout := time.AfterFunc(maxTurn, release)
	return func() {
		timeout.Stop()
		release()
	}, nil
}

// lacking returns the entries that are later than the store's. It waits for a merge that is running.
func (s *Store) lacking(batch []Entry) []Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	if rest := slices.DeleteFunc(batch, s.entries.Has); len(rest) < len(batch) {
		return append([]Entry(nil), rest...) // a copy, even if it is empty, to free the batch
	}
	return batch
}

// manyEntries is the size of a change whose temporary lists take more than a few MiB.
const manyEntries = 50_000

// freeLists runs the garbage collector after a change of many entries. A collection during the change has counted
// the temporary lists as live, so the heap would otherwise grow to twice the size that it had then.
func freeLists(entries int) {
	if entries >= manyEntries {
		runtime.GC()
	}
}
