package main

import (
	"testing"
	"time"
)

func TestFigures(t *testing.T) {
	calls := []string{
		"ready\ncalled 5000\ncalled 5900\ncalled 6000\ncalled 6899\ncalled 15000\n", // the last call is too late
		"ready\ncalled 6500\n",
	}
	jobs := []string{
		"ready\ncalled 5000\nfinished 6000\ncalled 6000\nfinished 7000\n",
		"ready\ncalled 5500\nfinished 6500\n",
	}
	const largeCalls = "ready\nlarge-asked 6000\nlarge-called 7500\nlarge-asked 8500\nlarge-called 9000\n"
	for name, c := range map[string]struct {
		outputs []string
		figure  func(*result) string
		want    string
	}{
		"used share":      {calls, (*result).usedShare, "0.5%"},
		"busiest second":  {calls, (*result).busiestSecond, "4"},
		"short second":    {calls, (*result).busiestShortSecond, "3"},
		"checks per call": {calls, (*result).checksPerCall, "1.60"},
		"slowest share":   {calls, (*result).slowestShare, "20.0%"},
		"time for jobs":   {jobs, (*result).timeForJobs, "2.0 s"},
		"jobs at once":    {jobs, (*result).mostJobsAtOnce, "2"},
		"large call":      {[]string{largeCalls + "large-asked 14000\n"}, (*result).longestLargeWait, "1.5 s"},
		"starved call":    {[]string{largeCalls + "large-asked 10000\n"}, (*result).longestLargeWait, "over 5.0 s"},
	} {
		r := &result{duration: 10 * time.Second, checks: 8}
		for _, output := range c.outputs {
			if err := r.addWorker(output, time.UnixMilli(5000)); err != nil {
				t.Fatal(err)
			}
		}
		if got := c.figure(r); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
