package listing

import (
	"context"
	"sync"

	"github.com/ringlimit/ringlimit/owner"
)

// searchers is how many partitions Search reads at a time. One at a time, it would wait for a thousand round trips.
const searchers = 16

// Search is like [ListHeld] for a caller that looks for a few counters, and that somebody is waiting for. The pages
// come in no particular order, and have no Done. The calls of visit do not overlap.
func Search(ctx context.Context, cluster Cluster, visit func(*Page) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var visiting sync.Mutex
	visitAlone := func(page owner.Page) error {
		visiting.Lock()
		defer visiting.Unlock()
		return visit(&Page{Page: page})
	}
	var searching sync.WaitGroup
	for first := range searchers {
		searching.Go(func() {
			r := &reader{cluster: cluster}
			for partition := first; partition < cluster.Partitions() && ctx.Err() == nil; partition += searchers {
				if err := r.searchPartition(ctx, partition, visitAlone); err != nil {
					fail(err)
				}
			}
		})
	}
	searching.Wait()
	return context.Cause(ctx)
}

func (r *reader) searchPartition(ctx context.Context, partition int, visit func(owner.Page) error) error {
	for page := (owner.Page{More: true}); page.More; {
		var err error
		page, err = r.readPage(ctx, partition, page.Next)
		if err != nil {
			return err
		}
		if err := visit(page); err != nil {
			return err
		}
	}
	return nil
}
