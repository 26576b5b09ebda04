// Package sidebyside runs the checks of a batch concurrently, but those with the same key in order.
package sidebyside

import (
	"sync"
	"sync/atomic"
)

// maxAsking is how many checks of one batch [Run] runs at once. That is enough to fill the
// frames to each peer, and to let the checks for a failed owner time out together instead of one after
// another.
const maxAsking = 128

// Run calls ask for each index of a batch of n checks. Checks with the same key run in order,
// and checks with different keys run concurrently. It skips an index for which key returns false, and
// returns when all calls have returned.
func Run(n int, key func(i int) (_ string, ok bool), ask func(i int)) {
	heads, next := chain(n, key)
	var taken atomic.Int64
	var workers sync.WaitGroup
	work := func() {
		for h := taken.Add(1); h <= int64(len(heads)); h = taken.Add(1) {
			for i := heads[h-1]; ; i = next[i] {
				ask(i)
				if next[i] == 0 {
					break
				}
			}
		}
	}
	for range min(len(heads), maxAsking) {
		workers.Go(work)
	}
	workers.Wait()
}

// chain returns the first index of each key, and for each index the next one with the same key,
// or 0.
func chain(n int, key func(i int) (string, bool)) (heads, next []int) {
	last := make(map[string]int, n)
	next = make([]int, n)
	for i := range n {
		k, ok := key(i)
		if !ok {
			continue
		}
		if before, there := last[k]; there {
			next[before] = i
		} else {
			heads = append(heads, i)
		}
		last[k] = i
	}
	return heads, next
}
