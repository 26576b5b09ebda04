package search

import (
	"context"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/internal/timing"
	"github.com/ringlimit/ringlimit/internal/verdicts"
	"github.com/ringlimit/ringlimit/limit"
	"github.com/ringlimit/ringlimit/owner"
)

const (
	// recordsPerBatch is how many records are saved at a time. Checks to the same owner may wait behind them.
	recordsPerBatch = 128
	// savePause lets aliases share messages. A message for each would cost more than the check that has noted it.
	savePause = time.Second
	// retryPause follows a batch of which little could be saved.
	retryPause = 500 * time.Millisecond
	// flushTime is how long Flush goes on.
	flushTime = time.Second
)

// An AliasTable is where the records of aliases are saved.
type AliasTable struct {
	Now func() int64
	// DecideEach is documented at forward.Router.
	DecideEach func(ctx context.Context, calls []owner.Call, answer func(i int, v *limit.Verdict, err error))
}

// Run saves the aliases as soon as they are noted, until ctx ends. It repeats a save until an owner has confirmed it.
func (a *Aliases) Run(ctx context.Context, table AliasTable) {
	wake := make(chan struct{}, 1)
	a.mu.Lock()
	a.wake = wake
	a.mu.Unlock()
	for {
		for !a.saveAll(ctx, table) {
			a.dropEnded(table.Now())
			if timing.Sleep(ctx, retryPause) != nil {
				return
			}
		}
		if timing.Sleep(ctx, savePause) != nil {
			return
		}
		select {
		case <-wake:
		case <-ctx.Done():
			return
		}
	}
}

// Flush tries to save the remaining and the brief aliases of a node that leaves, even if ctx has ended.
func (a *Aliases) Flush(ctx context.Context, table AliasTable) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTime)
	defer cancel()
	if a.saveAll(ctx, table) {
		a.enqueueBrief(table.Now())
		a.saveAll(ctx, table)
	}
}

// saveAll saves batches for as long as they are full and mostly succeed. It returns false if an alias could not be saved.
func (a *Aliases) saveAll(ctx context.Context, table AliasTable) bool {
	for {
		batch := a.someUnsaved(recordsPerBatch)
		if len(batch) == 0 {
			return true
		}
		if ctx.Err() != nil {
			return false
		}
		saved := saveBatch(ctx, table, batch)
		a.noteSaved(saved)
		if len(batch) < recordsPerBatch || len(saved) < len(batch)/2 {
			return len(saved) == len(batch)
		}
	}
}

// saveBatch returns the aliases that it has saved.
func saveBatch(ctx context.Context, table AliasTable, batch []*notedAlias) (saved []*notedAlias) {
	calls := make([]owner.Call, len(batch))
	ruleOf := map[time.Duration]*algorithm.Rule{}
	for i, noted := range batch {
		if ruleOf[noted.life] == nil {
			ruleOf[noted.life] = recordRule(noted.life)
		}
		calls[i].Charge = algorithm.Charge{Counter: recordName(noted), Rule: ruleOf[noted.life], Mode: algorithm.Take, Cost: 1}
	}
	table.DecideEach(ctx, calls, func(i int, v *limit.Verdict, err error) {
		if err == nil && v.Allowed && verdicts.ByOwner(v.Source) {
			saved = append(saved, batch[i])
		}
	})
	return saved
}
