package engine

import (
	"context"
	"slices"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/usage/listing"
	"github.com/ringlimit/ringlimit/internal/usage/search"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

// A Table decides calls as a node would that owns every counter. It is not safe for concurrent use.
type Table struct {
	*owner.Table
	partitions int
	results    []owner.Result
}

// NewTable returns an empty table.
func NewTable(cfg owner.Config) *Table {
	cfg.NoCopies = true
	t := &Table{Table: owner.NewTable(cfg), partitions: cfg.Partitions}
	for p := range cfg.Partitions {
		t.SetPhase(p, owner.Holding)
	}
	return t
}

// Locate returns the ID of a counter and its partition.
func (t *Table) Locate(counter []byte) (owner.ID, int) {
	id := owner.Seed(0).ID(counter)
	return id, int(id.Hi % uint64(t.partitions))
}

// List calls visit with all counters of the table, as of now.
func (t *Table) List(now int64, visit func(*listing.Page) error) error {
	for p := range t.partitions {
		for page := (owner.Page{More: true}); page.More; {
			var err error
			page, err = t.Table.List(p, now, page.Next)
			if err != nil {
				return err
			}
			if err := visit(&listing.Page{Page: page}); err != nil {
				return err
			}
		}
	}
	return nil
}

// Search returns the counters that a query selects, as of now.
func (t *Table) Search(ctx context.Context, now int64, q *search.Query) (search.Result, error) {
	answer := search.Scan(ctx, t.Table, t.partitions, func() int64 { return now }, q)
	if answer.Truncated {
		return answer.Result, search.ErrTooMany
	}
	return answer.Result, ctx.Err()
}

// DecideAll answers the calls of one request, and charges all of them or none.
func (t *Table) DecideAll(now int64, calls []owner.Call, verdicts []limit.Verdict) error {
	for i := range calls {
		c := &calls[i]
		c.ID, c.Partition = t.Locate(c.Counter)
		c.Joined = i > 0 && c.Mode == algorithm.Take
		c.Shadow = c.Rule.Shadow
	}
	t.results = slices.Grow(t.results[:0], len(calls))[:len(calls)]
	t.DecideFrame(now, calls, t.results)
	for i := range t.results {
		if err := t.results[i].Err; err != nil {
			return err
		}
		verdicts[i] = t.results[i].Verdict
		verdicts[i].Rule = calls[i].Rule.Public()
		verdicts[i].Source = limit.SourceOwner
	}
	return nil
}

// ViewAll answers the calls of a request that is already refused. It charges nothing.
func (t *Table) ViewAll(now int64, calls []owner.Call, verdicts []limit.Verdict) error {
	for i := range calls {
		calls[i].Mode = algorithm.Peek
	}
	return t.DecideAll(now, calls, verdicts)
}
