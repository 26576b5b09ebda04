package plan

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/hold"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
	"github.com/ringlimit/ringlimit/rules"
)

// Question is what is to be replayed.
type Question struct {
	Rules   *rules.Set
	Against *rules.Set // the rules in force; nil: there is nothing to compare with
	Clients []string   // the keys of those that are to be shown in any case
	// MadeUpKeys says that clients choose their keys, so that addresses have limits besides.
	MadeUpKeys bool
	// Study has each rule tried with other limits, too.
	Study bool
}

// Replay has the rules decide all requests.
func (t *Traffic) Replay(ctx context.Context, q Question) (*Result, error) {
	tally, asked, against := newTally(t.Log, &q), newCluster(q.Rules), newCluster(q.Against)
	ledger := newLedger()
	defer ledger.Close()
	err := t.each(ctx, "replaying", func(r *request) error {
		r.check.Claimed = q.MadeUpKeys && r.Key != ""
		is := asked.decide(r)
		was := is
		if against != nil {
			was = against.decide(r)
		}
		tally.count(r, is, was)
		for i := 0; q.Study && i < len(is.limits); i++ {
			if w := &asked.matches.Winners[i]; w.Missing == "" && studied(w.Rule) {
				if err := ledger.add(w.Counter, tally.indexOf(w.Rule), r.Time, w.Rule.CostOf(r.check.Cost)); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	result := tally.result()
	if err := t.study(ctx, ledger, result); err != nil {
		return nil, err
	}
	slices.SortStableFunc(result.Rules, func(a, b *Rule) int { return cmp.Compare(b.Requests, a.Requests) })
	return result, nil
}

// cluster decides as nodes with these rules do, where nothing fails and a hop takes no time.
type cluster struct {
	set     *rules.Set
	table   *owner.Table
	swept   int // counts requests
	running running
	serial  uint64
	tended  int64

	matches rules.Matches
	calls   []owner.Call
	results []owner.Result
	limits  []limit.Verdict
}

// outcome is what became of a request.
type outcome struct {
	limits    []limit.Verdict // of the winners; valid until the next request
	refusedBy *limit.Rule     // nil: it is admitted
	undecided bool            // its path has too many readings, or there is no memory for its counter
}

// sweepEvery is after how many requests the counters that equal fresh ones are dropped, from one of the partitions.
const (
	sweepEvery = 4096
	partitions = 256
)

func newCluster(set *rules.Set) *cluster {
	if set == nil {
		return nil
	}
	c := &cluster{set: set, table: owner.NewTable(owner.Config{Partitions: partitions})}
	for p := range partitions {
		c.table.SetPhase(p, owner.Holding)
	}
	return c
}

func (c *cluster) decide(r *request) (o outcome) {
	c.pass(r.Time)
	if err := match(c.set, &r.check, &c.matches); err != nil {
		return outcome{undecided: true}
	}
	c.makeCalls(r)
	c.results = slices.Grow(c.results[:0], len(c.calls))[:len(c.calls)]
	c.table.DecideFrame(r.Time, c.calls, c.results)
	c.limits = c.limits[:0]
	results, longest := c.results, time.Duration(-1)
	for _, w := range c.matches.Winners {
		v := limit.Verdict{Reason: limit.MissingDimension}
		if w.Missing == "" {
			if errors.Is(results[0].Err, owner.ErrFull) {
				return outcome{undecided: true}
			}
			v, results = results[0].Verdict, results[1:]
		}
		if v.Rule = w.Rule; !v.Allowed && !w.Rule.Shadow && v.RetryAfter > longest {
			o.refusedBy, longest = w.Rule, v.RetryAfter
		}
		c.limits = append(c.limits, v)
	}
	for i := range c.calls {
		if call := c.calls[i]; c.results[i].Taken && call.Hold.Kind != limit.NoHold {
			c.run(call, r)
		}
	}
	o.limits = c.limits
	return o
}

// makeCalls makes those of the middleware. The log has a cost that is known only afterwards to rules with an estimate.
func (c *cluster) makeCalls(r *request) {
	mode := limit.Take
	if slices.ContainsFunc(c.matches.Winners, func(w rules.Winner) bool { return w.Missing != "" && !w.Rule.Shadow }) {
		mode = limit.Peek
	}
	c.calls = c.calls[:0]
	for _, w := range c.matches.Winners {
		if w.Missing != "" {
			continue
		}
		id := owner.Seed(0).ID(w.Counter)
		call := owner.Call{ID: id, Partition: int(id.Hi % partitions), Joined: len(c.calls) > 0, Shadow: w.Rule.Shadow}
		call.Charge = limit.Charge{Counter: w.Counter, Rule: w.Rule, Cost: w.Rule.CostOf(r.check.Cost), Mode: mode}
		if w.Rule.Holds() {
			c.serial++
			call.Hold.Serial = c.serial
			call.Hold.Kind, call.Cost = w.Rule.Reservation(&limit.Request{AsRuled: true})
		}
		c.calls = append(c.calls, call)
	}
}

// run has a hold settled when its request ends.
func (c *cluster) run(call owner.Call, r *request) {
	call.Mode, call.Joined, call.Counter = limit.Settle, false, slices.Clone(call.Counter)
	if call.Cost = call.Presumed(); r.Cost >= 0 {
		call.Cost = r.Cost
	}
	heap.Push(&c.running, ending{r.Time + int64(r.Duration), call})
}

// pass lets time pass until now.
func (c *cluster) pass(now int64) {
	for len(c.running) > 0 && c.running[0].at <= now {
		e := heap.Pop(&c.running).(ending)
		_ = c.table.Decide(e.at, &e.call, new(limit.Verdict)) // its counter exists
	}
	if len(c.running) > 0 && now-c.tended >= int64(hold.TendEvery) {
		c.tended = now
		c.table.TendHolds(now, func(uint64) (int64, time.Duration) { return now, time.Hour })
	}
	if c.swept++; c.swept%sweepEvery == 0 {
		c.table.Sweep(now, 1)
		c.table.CompareHolds(now, 0, nil) // as a report does, it has settled holds forgotten
	}
}

// running is a heap of the holds that have not ended.
type running []ending

type ending struct {
	at   int64
	call owner.Call
}

func (h running) Len() int           { return len(h) }
func (h running) Less(i, k int) bool { return h[i].at < h[k].at }
func (h running) Swap(i, k int)      { h[i], h[k] = h[k], h[i] }
func (h *running) Push(x any)        { *h = append(*h, x.(ending)) }
func (h *running) Pop() (x any) {
	x, *h = (*h)[len(*h)-1], (*h)[:len(*h)-1]
	return x
}
