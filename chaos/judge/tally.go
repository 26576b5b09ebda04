package judge

import (
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/ringlimit/ringlimit/chaos/history"
)

// account is what one key came to. Costs are summed.
type account struct {
	first, last int64 // its first call and its last return
	owner       int64 // admitted by owners
	fallback    int64 // admitted by on_failure
	unknown     int64 // without an owner's verdict: charged or not
	recent      int64 // of what owners admitted: what no disk may have had; see recency
	refused     bool  // an owner refused it at the end

	reportedInFlight int64 // admitted by on_failure, of the calls that were in flight at a failure

	denied       int64 // checks that any source denied
	afterRefusal int64 // admitted by any source, at a node that had seen an owner refuse the key
}

// tally is what the whole run came to.
type tally struct {
	away     absence
	recent   stretches
	stalls   stretches
	accounts map[uint32]*account

	checks, unanswered, fallbacks int64
	excused                       int64 // without a verdict of a node that was killed or stopped
	inStall                       int64 // without an owner's verdict while a node was stalled
	took                          *hdrhistogram.Histogram
}

// longest is the longest latency that is told apart.
const longest = int64(2 * time.Minute)

func tallies(c *Case, away absence) *tally {
	t := &tally{away: away, recent: recency(c.History.Events(), &c.Bounds), accounts: map[uint32]*account{}, took: hdrhistogram.New(1_000, longest, 3)}
	events := c.History.Events()
	t.stalls = stalls(events)
	interrupted := stallsWithKill(events)
	for r := range c.History.Records() {
		a := t.account(r.Key, r)
		a.add(r)
		if r.Allowed && !r.ByOwner() && (wasInFlight(r, events) || interrupted.during(r)) {
			a.reportedInFlight += int64(r.Cost)
		}
		if r.ByOwner() && r.Allowed && t.recent.during(r) {
			a.recent += int64(r.Cost)
		}
		t.answer(r)
	}
	if c.Bounds.StaysUsedUp {
		t.countAfterRefusals(c)
	}
	return t
}

func (t *tally) account(key uint32, r *history.Record) *account {
	a := t.accounts[key]
	if a == nil {
		a = &account{first: r.Call}
		t.accounts[key] = a
	}
	return a
}

func (a *account) add(r *history.Record) {
	a.first, a.last = min(a.first, r.Call), max(a.last, r.Return)
	if r.Fault == history.Answered && !r.Allowed {
		a.denied++
	}
	cost := int64(r.Cost)
	switch {
	case !r.ByOwner():
		a.unknown += cost
		if r.Allowed {
			a.fallback += cost
		}
	case r.Allowed:
		a.owner += cost
		a.refused = false
	default:
		a.refused = true
	}
}

func (t *tally) answer(r *history.Record) {
	t.checks++
	switch {
	case t.away.during(r):
		if !r.ByOwner() {
			t.excused++
		}
		return
	case !r.ByOwner() && t.stalls.during(r):
		t.inStall++
	case !r.ByOwner():
		t.unanswered++
		if r.Source == history.Fallback {
			t.fallbacks++
		}
	}
	if !r.Batched {
		_ = t.took.RecordValue(min(int64(r.Latency()), longest)) // in range by the min
	}
}

func (t *tally) latencies(promised time.Duration) []Line {
	at := func(q float64) time.Duration { return time.Duration(t.took.ValueAtQuantile(q)) }
	return []Line{
		span("latency, p50", 0, at(50), ""),
		span("latency, p99", 0, at(99), ""),
		span("latency, p99.9", promised, at(99.9), ""),
		span("latency, longest", 0, at(100), ""),
	}
}
