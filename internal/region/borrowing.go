package region

import (
	"context"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/lease/borrow"
	"github.com/ringlimit/ringlimit/owner"
)

// mostNameBytes bounds the names of counters in one call, which has to fit into a message.
const mostNameBytes = 512 << 10

// borrow sends the table's requests until ctx ends.
func (r *Regions) borrow(ctx context.Context) {
	var asking sync.WaitGroup
	defer asking.Wait()
	for ctx.Err() == nil {
		now := r.cfg.Now()
		due, next := r.cfg.Table.Borrowings(now)
		for _, call := range calls(due) {
			asking.Go(func() { r.ask(ctx, call) })
		}
		if len(due) > 0 {
			time.Sleep(borrow.Gathering)
		}
		var alarm <-chan time.Time
		if next != borrow.Never {
			alarm = time.After(max(time.Duration(next-r.cfg.Now()), borrow.Gathering))
		}
		select {
		case <-alarm:
		case <-r.cfg.Table.BorrowSooner():
		case <-ctx.Done():
		}
	}
}

// calls puts the requests for one region together.
func calls(due []owner.Borrowing) (all [][]owner.Borrowing) {
	open, bytes := map[string]int{}, map[string]int{} // the index of each region's latest call, and its size
	for _, b := range due {
		to := b.From.Name
		i, exists := open[to]
		if !exists || len(all[i]) == borrow.MaxRequests || bytes[to] > mostNameBytes {
			i, all = len(all), append(all, nil)
			open[to], bytes[to] = i, 0
		}
		all[i] = append(all[i], b)
		bytes[to] += len(b.Counter)
	}
	return all
}

func (r *Regions) ask(ctx context.Context, call []owner.Borrowing) {
	requests, replies := make([]borrow.Request, len(call)), make([]*borrow.Reply, len(call))
	for i := range call {
		requests[i] = call[i].Request
	}
	if l := r.links.Load().to(call[0].From.Name); l != nil {
		replies = l.borrow(ctx, requests)
	}
	for i := range call {
		r.cfg.Table.Borrowed(r.cfg.Now(), &call[i], replies[i])
	}
}
