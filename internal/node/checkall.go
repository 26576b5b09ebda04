package node

import (
	"context"
	"slices"
	"sync"

	"github.com/ringlimit/ringlimit/forward"
	"github.com/ringlimit/ringlimit/front"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// CheckAll answers each request as Check does, and asks one node for all that it owns at
// once. It calls answer once for each index, one call at a time, perhaps from another
// goroutine, and returns when all are given. The verdict is valid during that call.
func (n *Node) CheckAll(ctx context.Context, reqs []limit.Request, answer func(i int, v *limit.Verdict, err error)) {
	if n.gone.Load() {
		for i := range reqs {
			answer(i, nil, forward.ErrLeft)
		}
		return
	}
	b := n.newChecks()
	b.ctx, b.set, b.reqs, b.answer = ctx, n.Rules(), reqs, answer
	b.sort()
	var others sync.WaitGroup
	if len(b.others) > 0 {
		others.Go(b.askOthers)
	}
	b.hop.begin(n.cfg.Tracer)
	n.router.DecideEach(ctx, b.calls, b.decided)
	b.hop.end(ctx, "ringlimit.checks")
	others.Wait()
	b.release() // not after a panic of answer: the others would still use it
}

// checks is requests that are decided together. It is pooled, so that one costs no
// allocation.
type checks struct {
	node    *Node
	ctx     context.Context
	set     *rules.Set
	reqs    []limit.Request
	matches rules.Matches
	verdict limit.Verdict // of a request that needs no counter
	calls   []owner.Call  // of requests with one limit
	places  []int         // which requests those are of
	names   []byte        // the calls' counters
	others  []int         // requests to be decided by themselves
	hop     hop           // of the calls
	stripe  int           // of the metrics

	mu     sync.Mutex // held to answer, if there are others
	answer func(i int, v *limit.Verdict, err error)
}

// mostNames is how many bytes of names are kept for the next batch. A thousand usual
// ones are a tenth of that.
const mostNames = 1 << 20

func (n *Node) newChecks() *checks {
	b, ok := n.batches.Get().(*checks)
	if !ok {
		b = &checks{stripe: n.metrics.Stripe()}
	}
	b.node = n
	return b
}

// release lets go of what belongs to the caller, and of rules, which may change.
func (b *checks) release() {
	n := b.node
	b.matches.Forget()
	clear(b.calls)
	if cap(b.names) > mostNames {
		b.names = nil
	}
	*b = checks{
		matches: b.matches, stripe: b.stripe,
		calls: b.calls[:0], places: b.places[:0], names: b.names[:0], others: b.others[:0],
	}
	n.batches.Put(b)
}

// sort finds the requests that have one limit, which is enforced: they become calls. If a
// request has several, all requests of its key are decided one by one, to keep their order.
func (b *checks) sort() {
	for i := range b.reqs {
		b.add(i)
	}
	if len(b.others) > 0 {
		b.withdraw()
	}
}

// add answers a request that needs no counter, and has the others decided.
func (b *checks) add(i int) {
	req := &b.reqs[i]
	err := req.Validate()
	if err == nil {
		err = b.node.namer.Check(req)
	}
	unnamed := b.node.unnamed(req)
	if err == nil {
		err = b.set.Match(req, &b.matches)
	}
	switch winners := b.matches.Winners; {
	case err != nil:
		b.tell(i, nil, err)
	case len(winners) == 0:
		b.verdict = limit.Verdict{Allowed: true}
		b.tell(i, &b.verdict, nil)
	case len(winners) > 1 || winners[0].Rule.Shadow || unnamed:
		b.others = append(b.others, i)
	case winners[0].Missing != "":
		b.verdict = lacking(&winners[0])
		b.node.recordLacking(&winners[0], modeOf(req), &b.verdict)
		b.node.metrics.Decided(&b.verdict, b.stripe)
		b.tell(i, &b.verdict, nil)
	default:
		b.call(i, &winners[0])
	}
}

// call has one limit charged. It copies the counter's name, which the next match
// overwrites.
func (b *checks) call(i int, w *rules.Winner) {
	req, from := &b.reqs[i], len(b.names)
	b.names = append(b.names, w.Counter...)
	b.calls = append(b.calls, owner.Call{Charge: limit.Charge{
		Counter: b.names[from:len(b.names):len(b.names)], Rule: b.node.partOf(w.Rule), Cost: w.Rule.CostOf(req.Units()), Mode: modeOf(req),
	}})
	b.places = append(b.places, i)
}

// withdraw moves the calls of the others' keys to the others.
func (b *checks) withdraw() {
	keys := make(map[string]struct{}, len(b.others))
	for _, i := range b.others {
		keys[b.reqs[i].Key] = struct{}{}
	}
	calls, places := b.calls[:0], b.places[:0]
	for k, i := range b.places {
		if _, ok := keys[b.reqs[i].Key]; ok {
			b.others = append(b.others, i)
			continue
		}
		calls, places = append(calls, b.calls[k]), append(places, i)
	}
	clear(b.calls[len(calls):])
	b.calls, b.places = calls, places
	slices.Sort(b.others)
}

// askOthers has requests decided one by one, those of different keys at the same time.
func (b *checks) askOthers() {
	key := func(k int) (string, bool) { return b.reqs[b.others[k]].Key, true }
	front.SideBySide(len(b.others), key, func(k int) {
		i := b.others[k]
		req, v := &b.reqs[i], new(limit.Verdict)
		err := b.node.decide(b.ctx, b.set, req, limit.Take, v, nil)
		if err != nil {
			v = nil
		}
		b.tell(i, v, err)
	})
}

// decided answers one of the calls.
func (b *checks) decided(k int, v *limit.Verdict, err error) {
	if err == nil {
		nameWhole(v)
		b.node.metrics.Decided(v, b.stripe)
		b.hop.add(v)
		b.node.record(b.calls[k].Counter, b.calls[k].Mode, v)
	}
	b.tell(b.places[k], v, err)
}

// tell answers a request. If there are others, two answers can come at the same time, and
// take turns.
func (b *checks) tell(i int, v *limit.Verdict, err error) {
	if len(b.others) > 0 {
		b.mu.Lock()
		defer b.mu.Unlock()
	}
	b.answer(i, v, err)
}
