package httpapi

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/ringlimit/ringlimit/internal/front/limitheaders"
	"github.com/ringlimit/ringlimit/limit"
)

// An entry is one reservation, settlement or waiter of a batch.
type entry struct {
	invalid error // if it is not nil, decide is not called
	decide  func(context.Context) result
}

// A result is the answer to an entry.
type result struct {
	json []byte // an object, still without the ids of the holds
	err  error

	hold, slots *limit.Hold
	ttl         time.Duration
	// needsID gives the caller an id even if nothing is held. It then settles whatever is allowed, and need not know the rules.
	needsID bool
}

// answerAll decides the entries, and leaves their results in buf.response. It starts all at once, so that the entries
// that wait for a hung node run out of time together, and keep no other entry from its turn.
func (s *server) answerAll(ctx context.Context, buf *buffers, w http.ResponseWriter, entries []entry) {
	results := make([]result, len(entries))
	var deciding sync.WaitGroup
	for i, e := range entries {
		switch {
		case e.invalid != nil:
			results[i].err = e.invalid
		case i == len(entries)-1: // most batches have one entry, which then needs no goroutine
			results[i] = e.decide(ctx)
		default:
			deciding.Go(func() { results[i] = e.decide(ctx) })
		}
	}
	deciding.Wait()

	buf.overloaded = false
	b := append(buf.response[:0], `{"results":[`...)
	for i := range results {
		if i > 0 {
			b = append(b, ',')
		}
		if err := results[i].err; err != nil {
			b = s.appendFailure(b, buf, err)
		} else {
			b = append(b, s.handOut(ctx, &results[i])...)
		}
	}
	buf.response = appendNodeNumber(append(b, "]}"...), `,"node":`, s.Number)
	if buf.overloaded {
		w.Header().Set(limitheaders.OverloadedHeader, "1")
	}
}

// handOut gives the holds of a result to the node, and returns the result's JSON with their ids.
func (s *server) handOut(ctx context.Context, r *result) []byte {
	b := r.json
	if r.hold != nil || r.needsID {
		b = appendHoldID(b, `,"hold":`, s.keep(ctx, r.hold, r.ttl))
	}
	if r.slots != nil {
		b = appendHoldID(b, `,"slots_hold":`, s.keep(ctx, r.slots, r.ttl))
	}
	return b
}
