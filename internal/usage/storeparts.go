package usage

import (
	"slices"

	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/usage/search"
)

func (r *row) storePart() search.StorePart {
	if !r.isInCode() {
		return search.WholeLimit
	}
	return search.PartOfStore(r.countedName(), r.winner.Rule.Algorithm)
}

func (r *row) isBlockTimer() bool { return r.storePart() == search.BlockTimer }

// showTimerAsBlock replaces the figures of a store's timer, which are no requests, by one block that runs or has ended.
func (r *row) showTimerAsBlock() {
	r.Limit = 1
	r.Used = min(r.Used, 1)
	r.Remaining = 1 - r.Used
	if r.Used > 0 {
		r.blockUntil(r.ResetAt)
	}
}

// unitsPerRequest returns what one request costs under a limit; see [counter.UnitsPerRequest].
func unitsPerRequest(w *match.Winner) int64 {
	return w.Counter.UnitsPerRequest(&w.Rule.Spec)
}

// showWholeRequests converts the figures of a counter that counts parts of requests.
func (r *row) showWholeRequests(units int64) {
	r.Limit /= units
	r.Remaining /= units
	r.Used = r.Limit - r.Remaining
}

// withoutSecondCounts merges each log of a store into the fixed window that counts the same requests. As in the store,
// the larger count decides. A log without such a window cannot deny the next request.
func withoutSecondCounts(all []row) []row {
	isSecond := func(r row) bool { return r.storePart() == search.SecondCount }
	rows := slices.DeleteFunc(slices.Clone(all), isSecond)
	for _, log := range all {
		if !isSecond(log) {
			continue
		}
		for i := range rows {
			if r := &rows[i]; r.hasApplicationLimit() && r.hasKeyAndNameOf(&log) {
				r.Used = max(r.Used, log.Used)
				r.unanswered = r.unanswered || log.unanswered
				r.applyLimit(r.Limit)
			}
		}
	}
	return rows
}

func (r *row) hasKeyAndNameOf(other *row) bool {
	a, _ := match.ParseCounter(r.winner.Counter)
	b, _ := match.ParseCounter(other.winner.Counter)
	return a.Client == b.Client && a.Name == b.Name
}

// isLabeled reports whether a store has given the limit another name. Its library then knows only its own limit.
func (r *row) isLabeled() bool { return r.isInCode() && r.countedName() != r.winner.Rule.Name }
