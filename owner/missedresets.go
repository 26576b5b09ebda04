package owner

import (
	"fmt"
	"sync"
	"time"
)

// A node misses the resets that are made while it is down, paused or cut off. If such a node then takes over a
// partition, a fallback report could bring back usage from before one of these resets. So the table charges no
// report for a partition until the node has asked the other members for their recent resets. The node asks only
// when a report arrives, and only for the time that the report covers.

// ErrAwaitsResets means that a fallback report was not charged, because the node first has to finish a
// [ResetQuery]. It wraps [ErrNotHolder].
var ErrAwaitsResets = fmt.Errorf("%w: the node is asking for resets that it may have missed", ErrNotHolder)

// queryMargin is how much further back than its oldest report a query goes, so that the other reports of the same
// outage need no second query.
const queryMargin = int64(10 * time.Second)

// A ResetQuery says which resets a table needs from the other members. See [Config.ResetsWanted].
type ResetQuery struct {
	Since int64 // Unix nanoseconds

	takeovers uint64 // how many the table had seen when the query began
}

// resetQueries decides when a table needs a query. Its lock is taken last.
type resetQueries struct {
	notify func() // Config.ResetsWanted

	mu        sync.Mutex
	takeovers uint64     // how often a partition has entered the phase Holding
	finished  ResetQuery // the latest
	wanted    bool
	oldest    int64 // if wanted, when the oldest refused report was allowed
}

// countTakeover returns the number of a new takeover. The first is 1.
func (q *resetQueries) countTakeover() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.takeovers++
	return q.takeovers
}

// require reports whether a report has to wait for a query, and asks for the query if so. takeover is the number
// of the takeover of the report's partition.
func (q *resetQueries) require(takeover uint64, allowedAt int64) bool {
	if q.notify == nil {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if takeover <= q.finished.takeovers && allowedAt >= q.finished.Since {
		return false
	}
	if !q.wanted || allowedAt < q.oldest {
		q.oldest = allowedAt
	}
	q.wanted = true
	q.notify()
	return true
}

// BeginResetQuery returns the query that refused reports are waiting for, or false if there is none. The caller
// passes the members' answers to [Table.LearnResets], and then calls [Table.FinishResetQuery].
func (t *Table) BeginResetQuery() (ResetQuery, bool) {
	q := &t.resetQueries
	q.mu.Lock()
	defer q.mu.Unlock()
	return ResetQuery{Since: q.oldest - queryMargin, takeovers: q.takeovers}, q.wanted
}

// FinishResetQuery lets the table charge the reports that the query covers. Any other report asks for a new query
// when it is decided again.
func (t *Table) FinishResetQuery(query ResetQuery) {
	q := &t.resetQueries
	q.mu.Lock()
	defer q.mu.Unlock()
	q.finished = query
	q.wanted = false
}
