package main

import (
	"testing"
	"time"
)

func TestFigures(t *testing.T) {
	start := time.Unix(1000, 0)
	at := func(seconds float64) time.Time {
		if seconds < 0 {
			return time.Time{}
		}
		return start.Add(time.Duration(seconds * float64(time.Second)))
	}
	const never = -1
	call := func(cost int64, asked, started, ended float64) *job {
		return &job{order: order{Cost: cost}, asked: at(asked), started: at(started), ended: at(ended)}
	}
	pause := &job{order: order{IsPause: true, Millis: 2000}, asked: at(10), started: at(10), ended: at(10.5)}
	jobs := func(all ...*job) *process { return &process{jobs: all} }
	victim := &process{isVictim: true, jobs: []*job{call(1, 0, 60, never)}}

	mixed := []*process{
		jobs(call(30_000, 0, 0, 30), call(30_000, 30, 59.95, 90), call(1, 90, 121, 122)), // the last call is too late
		jobs(call(15_000, 0, 30, 60)),
		jobs(call(9000, 0, 90, never), call(1, 0, never, never)),
		jobs(call(0, 28, 31, 31)),
	}
	for name, c := range map[string]struct {
		processes []*process
		figure    func(*result) string
		want      string
	}{
		"longest wait":      {mixed, (*result).longestWaitBesideBatches, "3.0 s"},
		"starved call":      {[]*process{{}, {}, {}, jobs(call(1, 100, never, never))}, (*result).longestWaitBesideBatches, "over 20.0 s"},
		"slowest share":     {mixed, (*result).slowestShare, "25.0%"},
		"slots used":        {mixed, (*result).slotsUsed, "50.0%"},
		"most at once":      {mixed, (*result).mostAtOnce, "2"},
		"requests per call": {mixed, (*result).requestsPerCall, "1.60"},
		"tokens used":       {mixed, (*result).tokensUsed, "46.6%"},
		"window":            {mixed, (*result).mostTokensInWindow, "75,000"},
		"short window":      {mixed, (*result).mostTokensInShortWindow, "45,000"},
		"bucket":            {[]*process{jobs(call(90_000, 0, 0, 1), call(3000, 0, 1, 2))}, (*result).deepestBucket, "91,350"},
		"pause":             {[]*process{jobs(pause, call(1, 0, 10.55, 11), call(1, 0, 11, 12), call(1, 0, 12, 13))}, (*result).callsInPauses, "1"},
		"stall":             {[]*process{victim, jobs(call(1, 0, 10, 11), call(1, 0, 110, 111))}, (*result).longestStall, "100.0 s"},
		"endless stall":     {[]*process{victim, jobs(call(1, 0, 10, 11))}, (*result).longestStall, "over 110.0 s"},
	} {
		r := &result{length: 2 * window, slots: 2, requests: 8}
		for i, p := range c.processes {
			r.add(i, p, start)
		}
		if got := c.figure(r); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
