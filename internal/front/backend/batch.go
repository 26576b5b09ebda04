package backend

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/internal/collections/sidebyside"
	"github.com/ringlimit/ringlimit/limit"
)

// MaxExplained limits the size of a response: an explanation lists every rule of a tier, of
// which there may be a thousand.
const MaxExplained = 32

// LimitExplained returns an error if a batch may not ask for that many explanations.
func LimitExplained(count int) error {
	if count > MaxExplained {
		return &limit.InputError{Field: "explain", Problem: fmt.Sprintf("appears more than %d times in one batch", MaxExplained)}
	}
	return nil
}

// Batch holds the checks of one request and their results. A verdict is only valid for a moment,
// so each result is encoded when it arrives. Results returns them in the order of the checks.
type Batch struct {
	// Encode appends the result of the check with index i: an error, or a verdict with an explanation if
	// the check asks for one.
	Encode func(b []byte, i int, v *limit.Verdict, explanation []byte, err error) []byte
	// Retry, if not nil, is called if deciding the check with index i fails. It may correct req and
	// return true. The check is then decided again, after the other checks.
	Retry func(i int, req *limit.Request, err error) bool
	// Valid are the checks to decide.
	Valid []limit.Request

	indexOf   []int  // of each valid check, its index in the request
	explain   []bool // for each valid check
	explained int    // how many checks ask for an explanation
	retried   []retry

	results []byte
	spans   [][2]int // of each check, where its result is in results
}

// retry is a check that Batch.Retry has corrected.
type retry struct {
	valid int // its index in Valid
	req   limit.Request
}

// Grow makes room for n checks, and results of so many bytes.
func (b *Batch) Grow(n, bytes int) {
	b.Valid, b.indexOf, b.explain = slices.Grow(b.Valid, n), slices.Grow(b.indexOf, n), slices.Grow(b.explain, n)
	b.spans, b.results = slices.Grow(b.spans, n), slices.Grow(b.results, bytes)
}

// Reset empties the batch, and keeps its buffers without references to the client's data.
func (b *Batch) Reset() {
	clear(b.Valid)
	b.Valid, b.indexOf, b.explain, b.explained = b.Valid[:0], b.indexOf[:0], b.explain[:0], 0
	b.results, b.spans, b.retried = b.results[:0], b.spans[:0], nil
}

// Len returns the number of checks so far.
func (b *Batch) Len() int { return len(b.spans) }

// Size returns the length of the results so far, and the capacity of their buffer.
func (b *Batch) Size() (length, capacity int) { return len(b.results), cap(b.results) }

// Add adds the next check. If err says that it is invalid, it gets its result at once.
func (b *Batch) Add(req limit.Request, explain bool, err error) {
	i := len(b.spans)
	b.spans = append(b.spans, [2]int{})
	if err == nil && explain {
		b.explained++
		err = LimitExplained(b.explained)
	}
	if err != nil {
		b.finish(i, nil, nil, err)
		return
	}
	b.Valid, b.indexOf, b.explain = append(b.Valid, req), append(b.indexOf, i), append(b.explain, explain)
}

// Explains reports whether any check asks for an explanation.
func (b *Batch) Explains() bool { return b.explained > 0 }

// Explained yields the valid checks that ask for an explanation.
func (b *Batch) Explained() iter.Seq[limit.Request] {
	return func(yield func(limit.Request) bool) {
		for i, explain := range b.explain {
			if explain && !yield(b.Valid[i]) {
				return
			}
		}
	}
}

// Decide has all checks decided together. If one is to be explained, they are decided one by one:
// otherwise it would not be known in which order those with the same key are decided.
func (b *Batch) Decide(ctx context.Context, node Node) {
	b.decideValid(ctx, node)
	for len(b.retried) > 0 {
		b.keepRetried()
		b.decideValid(ctx, node)
	}
}

// keepRetried leaves only the checks to retry in Valid, in their corrected form.
func (b *Batch) keepRetried() {
	slices.SortFunc(b.retried, func(x, y retry) int { return x.valid - y.valid })
	for to, r := range b.retried {
		b.Valid[to], b.indexOf[to], b.explain[to] = r.req, b.indexOf[r.valid], b.explain[r.valid]
	}
	n := len(b.retried)
	clear(b.Valid[n:])
	b.Valid, b.indexOf, b.explain = b.Valid[:n], b.indexOf[:n], b.explain[:n]
	b.retried = nil
}

func (b *Batch) decideValid(ctx context.Context, node Node) {
	if !b.Explains() {
		node.CheckAll(ctx, b.Valid, func(i int, v *limit.Verdict, err error) {
			b.decided(i, v, nil, err)
		})
		return
	}
	var finishing sync.Mutex
	sidebyside.Run(len(b.Valid),
		func(i int) (string, bool) { return b.Valid[i].Key, true },
		func(i int) {
			v, explanation, err := Check(ctx, node, &b.Valid[i], b.explain[i])
			finishing.Lock()
			defer finishing.Unlock()
			b.decided(i, &v, explanation, err)
		})
}

// decided records the answer to Valid[valid].
func (b *Batch) decided(valid int, v *limit.Verdict, explanation []byte, err error) {
	i := b.indexOf[valid]
	if err != nil && b.Retry != nil {
		req := b.Valid[valid] // a copy, because the Checker may still be reading Valid
		if b.Retry(i, &req, err) {
			b.retried = append(b.retried, retry{valid, req})
			return
		}
	}
	b.finish(i, v, explanation, err)
}

func (b *Batch) finish(i int, v *limit.Verdict, explanation []byte, err error) {
	start := len(b.results)
	b.results = b.Encode(b.results, i, v, explanation, err)
	b.spans[i] = [2]int{start, len(b.results)}
}

// Results yields the result of each check, in their order.
func (b *Batch) Results() iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for i, at := range b.spans {
			if !yield(i, b.results[at[0]:at[1]]) {
				return
			}
		}
	}
}
