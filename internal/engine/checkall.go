package engine

import (
	"context"
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/collections/sidebyside"
	"github.com/ringlimit/ringlimit/internal/customer/keytext"
	"github.com/ringlimit/ringlimit/internal/requests"
	"github.com/ringlimit/ringlimit/internal/requests/free"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// CheckAll answers each request as Check does, but asks each owner only once. It calls answer once for
// each index, never concurrently but possibly from another goroutine, and returns after the last answer.
// The verdict is valid only during the call.
func (e *Engine) CheckAll(ctx context.Context, reqs []limit.Request, answer func(i int, v *limit.Verdict, err error)) {
	b := e.batches.Get().(*batch)
	b.ctx = ctx
	b.set = e.rules()
	b.reqs = withFittingKeys(reqs)
	b.answer = answer
	for i := range reqs {
		b.add(i)
	}
	var checking sync.WaitGroup
	if len(b.separate) > 0 {
		b.separateByKey()
		checking.Go(b.checkSeparately)
	}
	b.hop.begin(e.cfg.Tracer)
	e.cfg.Counters.DecideEach(ctx, b.calls, b.decided)
	b.hop.end(ctx, "ringlimit.checks")
	checking.Wait()
	b.release() // not deferred: after a panic in answer, the other goroutine may still use b
}

// withFittingKeys returns reqs, or a copy of them if a key has to be replaced by its hash.
func withFittingKeys(reqs []limit.Request) []limit.Request {
	for i := range reqs {
		if keytext.Fits(&reqs[i]) {
			continue
		}
		fitted := slices.Clone(reqs)
		for k := range fitted {
			keytext.FitRequest(&fitted[k])
		}
		return fitted
	}
	return reqs
}

// A batch is the state of one CheckAll. Batches are pooled, so that CheckAll allocates nothing.
type batch struct {
	engine  *Engine
	ctx     context.Context
	set     *rules.Set
	reqs    []limit.Request
	matches match.Matches
	verdict limit.Verdict // for a request that needs no counter
	hop     hop
	stripe  int // for Metrics.Decided

	calls    []owner.Call // one for each request that charges a single counter
	indexes  []int        // indexes[k] is the request of calls[k]
	names    []byte       // the names of the calls' counters
	separate []int        // the other requests, which are checked one by one

	mu     sync.Mutex // serializes calls of answer if there are separate requests
	answer func(i int, v *limit.Verdict, err error)
}

// maxNameBytes is the largest buffer of names that is kept for the next batch. A thousand usual names
// take a tenth of that.
const maxNameBytes = 1 << 20

// release returns b to the pool. It keeps the buffers, but no pointers to the caller's data or to rules.
func (b *batch) release() {
	b.matches.Forget()
	clear(b.calls)
	if cap(b.names) > maxNameBytes {
		b.names = nil
	}
	*b = batch{
		engine: b.engine, matches: b.matches, stripe: b.stripe,
		calls: b.calls[:0], indexes: b.indexes[:0], names: b.names[:0], separate: b.separate[:0],
	}
	b.engine.batches.Put(b)
}

// add answers a request that needs no counter. Any other request becomes a call, or a separate request.
func (b *batch) add(i int) {
	req := &b.reqs[i]
	err := b.engine.match(b.set, req, &b.matches)
	winners := b.matches.Winners
	switch {
	case err != nil:
		b.reply(i, nil, err)
	case b.set.HasLists() && b.askLists(req):
		if !isBookkeeping(req, modeOf(req)) {
			b.engine.cfg.Metrics.Decided(&b.verdict, b.stripe)
		}
		b.reply(i, &b.verdict, nil)
	case len(winners) == 0:
		b.verdict = Combine(nil, nil)
		b.reply(i, &b.verdict, nil)
	case req.Cost == free.Cost:
		b.separate = append(b.separate, i)
	case needsOneCall(winners) && !mayHold(req, winners[0].Rule) && !mayBeLate(req, winners[0].Rule) && !b.engine.nameUnknown(req):
		b.addCall(i, &winners[0])
	default:
		b.separate = append(b.separate, i)
	}
}

// mayHold reports whether a check has to be decided as a reservation. Middleware offers to hold with every check, but
// most rules hold nothing.
func mayHold(req *limit.Request, rule *algorithm.Rule) bool {
	return req.Holds != nil && (rule.Holds() || req.Resume)
}

// mayBeLate reports whether a check has to look at the rule's queue before it takes a turn.
func mayBeLate(req *limit.Request, rule *algorithm.Rule) bool {
	return req.MaxDelay != 0 && delaysRequests(rule)
}

func (b *batch) addCall(i int, w *match.Winner) {
	req := &b.reqs[i]
	b.indexes = append(b.indexes, i)
	b.calls = append(b.calls, owner.Call{})
	call := &b.calls[len(b.calls)-1]
	terms := Terms{Mode: modeOf(req), Cost: requests.Units(req)}
	terms.fill(&call.Charge, w)
	b.engine.useRegionPart(call)

	start := len(b.names)
	b.names = append(b.names, w.Counter...) // the next match overwrites w.Counter
	call.Counter = slices.Clip(b.names[start:])
}

// separateByKey turns calls into separate requests if another request with the same key is separate.
// That keeps the requests of one key in order.
func (b *batch) separateByKey() {
	keys := make(map[string]bool, len(b.separate))
	for _, i := range b.separate {
		keys[b.reqs[i].Key] = true
	}
	calls, indexes := b.calls[:0], b.indexes[:0]
	for k, i := range b.indexes {
		if keys[b.reqs[i].Key] {
			b.separate = append(b.separate, i)
			continue
		}
		calls = append(calls, b.calls[k])
		indexes = append(indexes, i)
	}
	clear(b.calls[len(calls):])
	b.calls, b.indexes = calls, indexes
	slices.Sort(b.separate)
}

// checkSeparately checks the separate requests. Requests with different keys run concurrently.
func (b *batch) checkSeparately() {
	key := func(k int) (string, bool) { return b.reqs[b.separate[k]].Key, true }
	sidebyside.Run(len(b.separate), key, func(k int) {
		i := b.separate[k]
		v := new(limit.Verdict)
		err := b.engine.CheckWith(b.ctx, b.set, &b.reqs[i], v)
		if err != nil {
			v = nil
		}
		b.reply(i, v, err)
	})
}

// decided answers the request of calls[k].
func (b *batch) decided(k int, v *limit.Verdict, err error) {
	if req := &b.reqs[b.indexes[k]]; err == nil && isFromStore(req) {
		b.hop.add(v)
		s := b.engine.begin(req, b.calls[k].Mode)
		b.engine.observeStore(req, []match.Winner{{Counter: b.calls[k].Counter}}, v, s)
		b.engine.release(s)
	} else if err == nil {
		showWholeLimit(v)
		b.engine.cfg.Metrics.Decided(v, b.stripe)
		b.hop.add(v)
		b.engine.record(b.calls[k].Counter, isCredential(req), b.calls[k].Mode, v)
		if req.Client != "" {
			b.engine.noteNetwork(req, v)
		}
		if !v.Allowed {
			b.engine.noteDenyingCounter(&b.reqs[b.indexes[k]], b.calls[k].Counter, v)
		}
	}
	b.reply(b.indexes[k], v, err)
}

func (b *batch) reply(i int, v *limit.Verdict, err error) {
	if len(b.separate) > 0 {
		b.mu.Lock()
		defer b.mu.Unlock()
	}
	b.answer(i, v, err)
}
