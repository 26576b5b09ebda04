package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringlimit/ringlimit/bench/report"
)

// A result is what happened in one row on one side.
type result struct {
	duration time.Duration
	checks   float64
	workers  []map[string][]time.Duration // for each event, its times since the start
}

// addWorker reads a worker's output. It leaves out the events after the row's end.
func (r *result) addWorker(output string, start time.Time) error {
	events := map[string][]time.Duration{}
	for line := range strings.Lines(strings.TrimPrefix(output, "ready\n")) {
		var event string
		var millis int64
		if _, err := fmt.Sscanln(line, &event, &millis); err != nil {
			return fmt.Errorf("a worker has printed %q: %w", line, err)
		}
		at := time.Duration(millis-start.UnixMilli()) * time.Millisecond
		if at < r.duration {
			events[event] = append(events[event], at)
		}
	}
	r.workers = append(r.workers, events)
	return nil
}

// times returns the sorted times of an event in all workers.
func (r *result) times(event string) (all []time.Duration) {
	for _, events := range r.workers {
		all = append(all, events[event]...)
	}
	slices.Sort(all)
	return all
}

func (r *result) calls() float64 { return float64(len(r.times(called))) }

func (r *result) usedShare() string { return percent(r.calls() / (perSecond * r.duration.Seconds())) }

func (r *result) checksPerCall() string { return fmt.Sprintf("%.2f", r.checks/r.calls()) }

func (r *result) busiestSecond() string { return r.mostCallsIn(time.Second) }

// busiestShortSecond stays within the limit if the calls do, and no answer is more than 100 ms slower than another.
func (r *result) busiestShortSecond() string { return r.mostCallsIn(900 * time.Millisecond) }

// mostCallsIn looks at every interval of the given length, wherever it starts.
func (r *result) mostCallsIn(interval time.Duration) string {
	calls := r.times(called)
	most := 0
	for first, at := range calls {
		end, _ := slices.BinarySearch(calls, at+interval)
		most = max(most, end-first)
	}
	return strconv.Itoa(most)
}

func (r *result) slowestShare() string {
	fewest := r.calls()
	for _, events := range r.workers {
		fewest = min(fewest, float64(len(events[called])))
	}
	return percent(fewest / r.calls())
}

// longestLargeWait includes a call that is still waiting at the row's end.
func (r *result) longestLargeWait() string {
	asked, served := r.times(largeAsked), r.times(largeCalled)
	var longest time.Duration
	for i, at := range served {
		longest = max(longest, at-asked[i])
	}
	if len(asked) > len(served) && r.duration-asked[len(served)] > longest {
		return "over " + seconds(r.duration-asked[len(served)])
	}
	if len(served) == 0 {
		return "no call"
	}
	return seconds(longest)
}

func (r *result) timeForJobs() string { return seconds(slices.Max(r.times(finished))) }

func (r *result) mostJobsAtOnce() string {
	ends := r.times(finished)
	most := 0
	for i, at := range r.times(called) {
		ended, _ := slices.BinarySearch(ends, at+1)
		most = max(most, i+1-ended)
	}
	return strconv.Itoa(most)
}

func percent(share float64) string { return fmt.Sprintf("%.1f%%", 100*share) }

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }

// A figure is one line of the table.
type figure struct {
	title string
	of    func(*result) string
}

// A column has a side's result for each row.
type column struct {
	title   string
	results []*result
}

func tableOf(rows []row, columns []column) report.Table {
	table := report.Table{Head: []string{"Figure"}}
	for _, c := range columns {
		table.Head = append(table.Head, c.title)
	}
	for i, r := range rows {
		for _, f := range r.figures {
			cells := []string{r.title + ": " + f.title}
			for _, c := range columns {
				cells = append(cells, f.of(c.results[i]))
			}
			table.Rows = append(table.Rows, cells)
		}
	}
	return table
}
