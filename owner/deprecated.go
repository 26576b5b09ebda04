package owner

import "fmt"

// ErrAwaitsResets is never returned.
//
// Deprecated: A counter's mark has the time of its reset, so fallback reports do not wait.
var ErrAwaitsResets = fmt.Errorf("%w: the node is asking for resets that it may have missed", ErrNotHolder)

// A ResetQuery says which resets a table needs from the other members.
//
// Deprecated: Resets move with their counters, so a table needs no queries.
type ResetQuery struct {
	Since int64 // Unix nanoseconds
}

// BeginResetQuery always returns false.
//
// Deprecated: See [ResetQuery].
func (t *Table) BeginResetQuery() (ResetQuery, bool) { return ResetQuery{}, false }

// FinishResetQuery does nothing.
//
// Deprecated: See [ResetQuery].
func (t *Table) FinishResetQuery(ResetQuery) {}

// LearnResets records resets whose ages count from askedAt.
//
// Deprecated: Use [Table.NoteReset].
func (t *Table) LearnResets(askedAt int64, resets []Reset) {
	for _, reset := range resets {
		t.NoteReset(askedAt-int64(reset.Age), reset.ID)
	}
}
