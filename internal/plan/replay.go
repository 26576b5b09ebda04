package plan

import (
	"cmp"
	"container/heap"
	"context"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/engine"
	"github.com/ringlimit/ringlimit/internal/hold"
	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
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
				if err := ledger.add(w.Counter, tally.indexOf(w.Rule), r.Time, w.Weight.Times(w.Rule.CostOf(r.check.Cost))); err != nil {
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
	table   *engine.Table
	swept   int // counts requests
	running running
	serial  uint64
	tended  int64

	matches match.Matches
	calls   []owner.Call
	answers []limit.Verdict // to the calls
	limits  []limit.Verdict // one for each match
}

// outcome is what became of a request.
type outcome struct {
	limits    []limit.Verdict // of the winners; valid until the next request
	refusedBy *algorithm.Rule // nil: it is admitted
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
	return &cluster{set: set, table: engine.NewTable(owner.Config{Partitions: partitions})}
}

func (c *cluster) decide(r *request) outcome {
	c.pass(r.Time)
	if err := matchCheck(c.set.At(time.Unix(0, r.Time)), &r.check, &c.matches); err != nil {
		return outcome{undecided: true}
	}
	if o, listed := c.askLists(r); listed {
		return o
	}
	winners := c.matches.Winners
	c.limits = slices.Grow(c.limits[:0], len(winners))[:len(winners)]
	if err := c.askLimits(r, winners); err != nil {
		return outcome{undecided: true}
	}
	o := outcome{limits: c.limits}
	if slices.ContainsFunc(c.limits, func(v limit.Verdict) bool { return !v.Allowed }) {
		c.answers = append(c.answers[:0], c.limits...) // Combine changes its argument
		if v := engine.Combine(c.answers, winners); !v.Allowed {
			o.refusedBy = algorithm.RuleOf(v.Rule)
		}
	}
	return o
}

// askLists decides a request that is blocked or exempt at its time in the log.
func (c *cluster) askLists(r *request) (o outcome, listed bool) {
	at := time.Unix(0, r.Time)
	listing := c.set.Lists().Match(&r.check, at, &c.matches)
	if listing.Kind != rules.BlockedEntity {
		return outcome{}, listing.Kind == rules.ExemptEntity
	}
	v := listing.Verdict(at)
	c.limits = append(c.limits[:0], v)
	c.matches.Winners = append(c.matches.Winners[:0], match.Winner{Rule: algorithm.RuleOf(v.Rule)})
	return outcome{limits: c.limits, refusedBy: algorithm.RuleOf(v.Rule)}, true
}

// askLimits writes the verdict of each winner to c.limits.
func (c *cluster) askLimits(r *request, winners []match.Winner) error {
	if !engine.HasBlocks(winners) {
		return c.askUnblocked(r, winners, false, c.limits)
	}
	return engine.Blocker{
		DecideAll: func(calls []owner.Call, verdicts []limit.Verdict) error {
			return c.table.DecideAll(r.Time, calls, verdicts)
		},
		Ask: func(winners []match.Winner, refused bool, limits []limit.Verdict) error {
			return c.askUnblocked(r, winners, refused, limits)
		},
	}.Decide(winners, algorithm.Take, c.limits)
}

// askUnblocked writes the verdict of each winner to limits, and lets the request run if it holds anything.
func (c *cluster) askUnblocked(r *request, winners []match.Winner, refused bool, limits []limit.Verdict) error {
	if err := c.askCounters(r, winners, refused); err != nil {
		return err
	}
	for i := range c.calls {
		if c.answers[i].Held > 0 {
			c.run(c.calls[i], r)
		}
	}
	engine.FillMissing(limits, winners, c.answers)
	return nil
}

// askCounters asks as the middleware does. Rules with an estimate hold their estimate, because they would
// learn the cost in the log only when the request ends.
func (c *cluster) askCounters(r *request, winners []match.Winner, refused bool) error {
	terms := engine.Terms{Mode: algorithm.Take, Refused: refused, Cost: r.check.Cost, Reservation: &limit.Request{AsRuled: true}}
	calls, refused := engine.AppendCalls(c.calls[:0], winners, &terms)
	c.calls = calls
	c.answers = slices.Grow(c.answers[:0], len(calls))[:len(calls)]
	if refused {
		return c.table.ViewAll(r.Time, calls, c.answers)
	}
	for i := range calls {
		if calls[i].Hold.Kind != algorithm.NoHold {
			c.serial++
			calls[i].Hold.Serial = c.serial
		}
	}
	return c.table.DecideAll(r.Time, calls, c.answers)
}

// run has a hold settled when its request ends.
func (c *cluster) run(call owner.Call, r *request) {
	call.Mode, call.Joined, call.Counter = algorithm.Settle, false, slices.Clone(call.Counter)
	if call.Cost = call.Presumed(); r.Cost >= 0 {
		call.Cost = call.Weight.Times(r.Cost)
	}
	heap.Push(&c.running, ending{r.Time + int64(r.Duration), call})
}

// lapseHolds lets long holds fade, as often as a node does.
func (c *cluster) lapseHolds(now int64) {
	if len(c.running) > 0 && now-c.tended >= int64(hold.TendEvery) {
		c.tended = now
		c.table.TendHolds(now, func(uint64) (int64, time.Duration) { return now, time.Hour })
	}
}

// pass lets time pass until now.
func (c *cluster) pass(now int64) {
	for len(c.running) > 0 && c.running[0].at <= now {
		c.lapseHolds(c.running[0].at)
		e := heap.Pop(&c.running).(ending)
		_ = c.table.Decide(e.at, &e.call, new(limit.Verdict)) // its counter exists
	}
	c.lapseHolds(now)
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
