package owner

import (
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/algorithm"
	"github.com/ringlimit/ringlimit/limit"
)

// reportOf returns a fallback report for the counter of c.
func reportOf(c *Call, serial uint64, cost int64) *Call {
	report := *c
	report.Mode, report.Cost, report.Age = algorithm.Settle, cost, 1
	report.Hold = algorithm.HoldRef{Requester: 9, Serial: serial, Kind: algorithm.Exact}
	return &report
}

func tableIn(phase Phase) *Table {
	table := NewTable(Config{Partitions: 1, Now: func() int64 { return start }})
	table.SetPhase(0, phase)
	return table
}

// copyAll merges the counters of one table into another.
func copyAll(t fataler, now int64, from, to *Table) {
	t.Helper()
	entries, _, _ := from.Export(0, now, 0, 100)
	if err := to.Import(0, now, entries); err != nil {
		t.Fatalf("%v", err)
	}
}

func TestTheNextOwnerCountsEachReportOnce(t *testing.T) {
	const replicated = MaxUnconfirmedReports + 8
	holder, standby, next := tableIn(Holding), tableIn(Replica), tableIn(Acquiring)
	c := on(holder, "alice", mustRule(t, per(100, time.Hour, limit.FixedWindow)))
	for serial := range uint64(replicated + 1) {
		copyAll(t, start, holder, standby) // the last report is not replicated
		answer(holder, start, reportOf(c, serial, 1))
	}
	copyAll(t, start, standby, next)
	next.SetPhase(0, Holding)
	for serial := uint64(replicated + 1 - MaxUnconfirmedReports); serial <= replicated; serial++ {
		answer(next, start, reportOf(c, serial, 1))
	}
	c.Mode = algorithm.Peek
	if v, _ := answer(next, start, c); v.Remaining != 100-replicated-1 {
		t.Errorf("%d of 100 remain after %d reports", v.Remaining, replicated+1)
	}
	standby.Sweep(start+int64(rememberReportsFor)+1, 1)
	if kept := standby.partitions[0].reports.byCounter.m; len(kept) > 0 {
		t.Errorf("the replica keeps old reports: %v", kept)
	}
	check(t, standby)
}

func TestBatchesStopCarryingConfirmedReports(t *testing.T) {
	holder := tableIn(Holding)
	c := on(holder, "alice", mustRule(t, per(100, time.Hour, limit.FixedWindow)))
	report := reportOf(c, 1, 1)
	answer(holder, start, report)
	now := start + int64(passOnReportsFor)
	for _, want := range []int{1, 1, 0} {
		if got := holder.ExportThese(0, now, []ID{c.ID})[0].Reports; len(got) != want {
			t.Fatalf("the batch has the reports %v, want %d", got, want)
		}
		now += int64(time.Second)
		holder.CompareHolds(now, report.Hold.Requester, nil) // the sender waits for no answer
	}
}
