// Package each calls a function for each item of a slice, and collects the results in the order of the items.
package each

import "sync"

// Map calls do for one item after another. It returns nil if there are no items.
func Map[Item, Result any](items []Item, do func(Item) Result) []Result {
	if len(items) == 0 {
		return nil
	}
	results := make([]Result, len(items))
	for i, item := range items {
		results[i] = do(item)
	}
	return results
}

// AtOnce calls do for all items concurrently, and waits for all calls, even if some fail.
func AtOnce[Item, Result any](items []Item, do func(Item) Result) []Result {
	results := make([]Result, len(items))
	var calls sync.WaitGroup
	for i, item := range items {
		calls.Go(func() { results[i] = do(item) })
	}
	calls.Wait()
	return results
}
