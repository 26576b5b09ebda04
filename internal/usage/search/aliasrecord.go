package search

import (
	"math/bits"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/counter"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A record is an ordinary counter whose name is an alias, so it moves, is replicated and is stored like any other. It
// has a sliding window that never fills up, and so lasts for one window after its latest charge. See [counter.Alias].

const (
	// recordGrace is how long a record outlasts its counter at least.
	recordGrace = 10 * time.Second
	// maxNetworkTexts is for how many networks a scan looks. For more, it is faster to read all records.
	maxNetworkTexts = 16
)

// recordLife returns how long the record of a counter lasts. It adds a quarter, so that few requests have to renew the
// record. It rounds up to three binary digits, so that records need few rules.
func recordLife(counterLife time.Duration) time.Duration {
	counterLife = min(max(counterLife, 0), limit.MaxWindow)
	seconds := int64((counterLife + counterLife/4 + recordGrace) / time.Second)
	step := int64(1) << (bits.Len64(uint64(seconds)) - 3) //nolint:gosec // it is positive
	return min(time.Duration((seconds/step+1)*step)*time.Second, limit.MaxWindow)
}

func recordRule(life time.Duration) *algorithm.Rule {
	spec := limit.Spec{Algorithm: limit.SlidingWindow, Limit: limit.MaxLimit, Window: life, Durability: limit.DurabilitySync}
	rule, err := algorithm.NewRule(spec)
	if err != nil {
		panic("search: the rule of a record is invalid: " + err.Error())
	}
	rule.OnFailure = limit.FailDeny
	rule.Quiet = true
	return rule
}

func recordName(a *notedAlias) []byte {
	return counter.Alias{Counter: a.Counter, Client: a.Client, Label: a.Label, Limit: a.Limit, Seconds: int64(a.life / time.Second)}.Name()
}

// aliasIn returns the alias in a record. It returns false for any other counter.
func aliasIn(record *owner.Found) (Alias, bool) {
	a, ok := record.Name.Alias()
	if !ok {
		return Alias{}, false
	}
	savedAt := record.FreshAt - int64(record.Rule.Window)
	return Alias{Counter: a.Counter, Client: a.Client, Label: a.Label, Limit: a.Limit, At: savedAt}, true
}

// recordTexts returns the texts of the selected records that the texts for the query's clients do not find.
func (q *Query) recordTexts() (texts [][]byte) {
	if q.AllAliases || len(q.Networks) > maxNetworkTexts {
		return [][]byte{[]byte(counter.AnyAlias)}
	}
	for _, network := range q.Networks {
		texts = append(texts, counter.AppendPart(nil, network))
	}
	if len(q.Clients)+len(q.Networks) > 0 {
		texts = append(texts, []byte(counter.LostAlias))
	}
	return texts
}
