package judge

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringlimit/ringlimit/chaos/history"
	"github.com/ringlimit/ringlimit/chaos/keyspace"
)

// maxRetryAfter is the longest wait that a denial may ask for if the key has room.
const maxRetryAfter = 10 * time.Second

// unavailable is the reason of a denial that does not claim that the key is over its limit.
const unavailable = "unavailable"

// Audit is what an audit step found.
type Audit struct {
	Requests []history.Request // all so far
	Usage    map[string]int64  // by the name of the key, including usage above the limit
	Deaths   int               // how often a node has declared another dead
}

// Exact reports whether the usage of every key equals the cost of its allowed requests.
func (a *Audit) Exact(keys *keyspace.Space) bool {
	return !slices.ContainsFunc(a.ledgers(keys), func(l *ledger) bool { return l.usage != l.allowed })
}

// A ledger has the requests and the usage of one key.
type ledger struct {
	name     string
	capacity int64
	entries  []entry // by the time of their calls
	allowed  int64   // the cost of the allowed requests
	usage    int64
}

// An entry is a request, with the decision of the ledger's rule.
type entry struct {
	request *history.Request
	history.Decision
}

// ledgers returns a ledger for each key that has requests or usage, sorted by name.
func (a *Audit) ledgers(keys *keyspace.Space) []*ledger {
	byName := map[string]*ledger{}
	for name, usage := range a.Usage {
		byName[name] = &ledger{name: name, usage: usage}
	}
	for i := range a.Requests {
		request := &a.Requests[i]
		for _, decision := range request.Decisions {
			name := keys.Name(decision.Key)
			if byName[name] == nil {
				byName[name] = &ledger{name: name}
			}
			byName[name].capacity = Capacity(keys.Class(decision.Key))
			byName[name].add(entry{request, decision})
		}
	}
	var all []*ledger
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		l := byName[name]
		slices.SortFunc(l.entries, func(a, b entry) int { return byCall(&a.request.Record, &b.request.Record) })
		all = append(all, l)
	}
	return all
}

func (l *ledger) add(e entry) {
	l.entries = append(l.entries, e)
	if e.request.Allowed {
		l.allowed += int64(e.request.Cost)
	}
}

// rivals returns the cost of the other requests that were sent before e was answered. Any of them may have been
// counted at that moment, even if it was denied.
func (l *ledger) rivals(e entry) (cost int64) {
	for _, other := range l.entries {
		if other.request != e.request && other.request.Call <= e.request.Return {
			cost += int64(other.request.Cost)
		}
	}
	return cost
}

// deniedWithRoom reports whether the rule denied a request for which the key certainly had room, even if each rival
// counted twice, as a check in flight may.
func (l *ledger) deniedWithRoom(e entry) bool {
	return e.Denied && 2*l.rivals(e)+int64(e.request.Cost) <= l.capacity
}

// deniedFirstRequest reports whether a request was found over the limit although only its own cost can have been counted.
func (l *ledger) deniedFirstRequest() bool {
	return slices.ContainsFunc(l.entries, func(e entry) bool {
		return l.deniedWithRoom(e) && l.rivals(e) == 0 && e.Reason != unavailable
	})
}

// turnedAway reports whether a request with room was told to wait long, or that waiting does not help. An answer does
// not say whether a share decided, but a denial with room can only come from a share or a missing owner. First requests
// have their own bound.
func (l *ledger) turnedAway() bool {
	return slices.ContainsFunc(l.entries, func(e entry) bool {
		permanent := e.Reason != "" && e.Reason != unavailable
		wrongFirst := l.rivals(e) == 0 && e.Reason != unavailable
		return l.deniedWithRoom(e) && !wrongFirst && (permanent || e.RetryAfter > maxRetryAfter)
	})
}

// audited judges an audit.
func (c *Case) audited(a *Audit, events []history.Event) []Line {
	ledgers := a.ledgers(c.Keys)
	none := func(name string, wrong func(*ledger) bool) Line {
		found := slices.DeleteFunc(slices.Clone(ledgers), func(l *ledger) bool { return !wrong(l) })
		line := bound(name, 0, len(found), "of %d keys%s", len(ledgers), c.countByClass(found))
		line.Details = c.describeLedgers(c.examples(found), events)
		return line
	}
	above := none("keys with more usage than their allowed requests cost", func(l *ledger) bool { return l.usage > l.allowed })
	below := none("keys with less usage than their allowed requests cost", func(l *ledger) bool { return l.usage < l.allowed })

	// A takeover may lose usage or count it twice, so a wrong count then proves nothing. It is never a pass.
	above.Inconclusive = a.Deaths > 0 && above.Broken()
	below.Inconclusive = a.Deaths > 0 && below.Broken()

	lines := []Line{
		above,
		below,
		figure("nodes declared dead", int64(a.Deaths), "after a takeover, a wrong count is inconclusive"),
		none("keys whose first request was denied as over the limit", (*ledger).deniedFirstRequest),
		none(fmt.Sprintf("keys with room that were told to wait over %v", maxRetryAfter), (*ledger).turnedAway),
	}
	return append(lines, c.exercised(a, ledgers)...)
}
