package watch

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/status/history"
	"github.com/ringlimit/ringlimit/membership/level"
)

func TestEachFaultIsOneProblem(t *testing.T) {
	lost := func(node string, ago time.Duration) []status.Departure {
		return []status.Departure{{Node: node, Lost: true, Time: began.Add(-ago)}}
	}
	linked := func(up bool, waitsFor ...string) *status.Region {
		return &status.Region{Name: "eu", Links: []status.Link{{Region: "us", Up: up}}, WaitsFor: waitsFor}
	}
	crowd := func(clients, times int, allowed bool) Report {
		n := newNode()
		for i := range clients * times {
			n.decide(fmt.Sprint("c", i%clients), allowed)
		}
		return *n.Report()
	}
	change := func(version uint64, ago time.Duration, line string) history.Item {
		return history.Item{Change: status.Change{Version: version, Time: began.Add(-ago), Lines: []string{line}}}
	}
	const denying = "free/all is denying 20 clients (100% of its checks)"
	crowdAfter := func(ago time.Duration, line string) func(*Survey, *Report) {
		return func(_ *Survey, r *Report) {
			*r = crowd(20, 2, false)
			r.Changes = []history.Item{change(1, ago, line)}
		}
	}
	stopped := func(expect int, ago time.Duration) func(*Survey, *Report) {
		return func(s *Survey, r *Report) {
			s.Expect = expect
			r.Departures = []status.Departure{{Node: "x", Time: began.Add(-ago)}}
		}
	}
	joining := func(collector string, ago time.Duration) func(*Survey, *Report) {
		return func(s *Survey, r *Report) {
			s.Node = collector
			r.Health.Waiting, r.Health.Started = "joining", began.Add(-ago)
		}
	}
	// behind gives one node older rules than the others, which have version 9. Version 8 is an hour old.
	behind := func(version uint64, ago time.Duration) func(*Survey, *Report) {
		return func(s *Survey, r *Report) {
			for _, a := range s.Answers {
				a.Report.RulesVersion = 9
			}
			r.RulesVersion, r.Health.Rules = version, "older"
			r.Changes = []history.Item{change(9, ago, ""), change(8, time.Hour, "")}
		}
	}
	for _, c := range []struct {
		want  string
		fault func(s *Survey, r *Report)
	}{
		{"", func(*Survey, *Report) {}},
		{"critical: No answer from n0", func(s *Survey, _ *Report) { s.Answers[0].Report, s.Answers[0].Err = nil, errors.New("refused") }},
		{"warning: Lost 2m ago: x", func(_ *Survey, r *Report) { r.Departures = lost("x", 2*time.Minute) }},
		{"", func(_ *Survey, r *Report) { r.Departures = lost("x", time.Hour) }},
		{"", func(_ *Survey, r *Report) { r.Departures = lost("n1", time.Minute) }}, // it is back
		{"warning: Only 3 of 5 nodes are serving", func(s *Survey, _ *Report) { s.Expect = 5 }},
		{"warning: There are no limits: every request is allowed", func(s *Survey, _ *Report) { s.Rules = nil }},
		{"warning: There are no limits: every request is allowed unless it is blocked", func(s *Survey, _ *Report) {
			s.Rules = nil
			s.HasBlocks = true
		}},
		{"", func(s *Survey, _ *Report) {
			s.Rules = nil
			s.LimitsInCode = true
		}},
		{"", func(s *Survey, r *Report) {
			s.Rules = nil
			r.Rules = map[string]status.Counts{"(caller)/sms": {Allowed: 1}}
		}},
		{"", func(s *Survey, r *Report) { // the stores have been idle for a minute
			s.Rules = nil
			r.LimitsInCode = true
		}},
		{"critical: No checks are being decided on n0", func(_ *Survey, r *Report) { r.Health.Fenced = true }},
		{"critical: Counter memory is full on n0", func(_ *Survey, r *Report) { r.Health.Bytes, r.Health.MaxBytes, r.Health.Full = 99, 100, true }},
		{"warning: Counter memory is over 80% full on n0", func(_ *Survey, r *Report) { r.Health.Bytes, r.Health.MaxBytes = 81, 100 }},
		{"warning: Counters cannot be written to disk on n0", func(_ *Survey, r *Report) { r.Health.DiskFailing = true }},
		{"warning: The rule file is invalid on n0", func(_ *Survey, r *Report) { r.Health.RulesFile = "broken" }},
		{"warning: The rule file was refused on n0", func(_ *Survey, r *Report) { r.Health.RulesFile, r.Health.RulesFileError = "broken", "full" }},
		{"notice: A changed rule file is pending on n0", func(_ *Survey, r *Report) { r.Health.RulesFile = "waiting" }},
		{"warning: Not serving yet: n0", func(_ *Survey, r *Report) { r.Health.RulesFile, r.Health.Waiting = "waiting", "joining" }},
		{"notice: Requests with a missing or wrong token were rejected (2 in the last minute) on n0", func(_ *Survey, r *Report) { r.Health.Unauthorized = 2 }},
		{"warning: Requests with a missing or wrong token were rejected (3 in the last minute) on n0", func(_ *Survey, r *Report) { r.Health.Unauthorized = 3 }},
		{"notice: Requests with a missing or wrong token were rejected (3 in the last minute) on n0", func(_ *Survey, r *Report) {
			r.Health.Unauthorized = 3
			r.Traffic = []status.Counts{{Allowed: 1000}}
		}},
		{"warning: The ring differs on n0", func(_ *Survey, r *Report) { r.Health.Ring = "another" }},
		{"warning: A setting is wrong on n0", func(_ *Survey, r *Report) { r.Health.Warnings = []string{"rename one of the two"} }},
		{"warning: An outdated node was turned away by n0", func(_ *Survey, r *Report) { r.Health.Warnings = []string{level.OutdatedWarning + " 0.3.0"} }},
		{"warning: Not serving yet: n0", func(_ *Survey, r *Report) { r.Health.Waiting, r.Health.Warnings = "sharing", []string{"sharing"} }},
		{"", func(_ *Survey, r *Report) { r.Health.Region = linked(true) }},
		{"warning: The link to region us is down on n0", func(_ *Survey, r *Report) { r.Health.Region = linked(false) }},
		{"warning: The updated region list has not reached: us", func(_ *Survey, r *Report) { r.Health.Region = linked(true, "us") }},
		{"critical: on_failure is deciding 25% of checks: limits are not exact", func(_ *Survey, r *Report) { r.Traffic = []status.Counts{{Allowed: 8, Fallback: 2}} }},
		{"notice: on_failure decided 2 of the last minute's checks", func(_ *Survey, r *Report) { r.Traffic = []status.Counts{{Allowed: 8, Fallback: 2}, {}} }},
		{"notice: " + denying, func(_ *Survey, r *Report) { *r = crowd(20, 2, false) }},
		{"warning: " + denying, crowdAfter(time.Minute, "tier/free: all.limit: 100 -> 10")},
		{"warning: " + denying, crowdAfter(time.Minute, `tier/free: all.window: "1m" -> "1h"`)},
		{"warning: " + denying, crowdAfter(time.Minute, "tier/free: all: added: {}")},
		{"notice: " + denying, crowdAfter(time.Hour, "tier/free: all.limit: 100 -> 10")},
		{"notice: " + denying, crowdAfter(time.Minute, "tier/free: all.limit: 10 -> 100")},
		{"notice: " + denying, crowdAfter(time.Minute, "tier/free: other.limit: 100 -> 10")},
		{"notice: " + denying, crowdAfter(time.Minute, "blocked/client=mallory: added: {}")},
		{"", func(_ *Survey, r *Report) {
			*r = crowd(20, 2, false)
			r.Rules = map[string]status.Counts{blockedRule: r.Rules["free/all"]}
			r.Refused.Distinct = map[string][]byte{blockedRule: r.Refused.Distinct["free/all"]}
		}},
		{"notice: Only 3 of 4 nodes are serving", stopped(4, time.Minute)},
		{"warning: Only 3 of 4 nodes are serving", stopped(4, 3*time.Minute)},
		{"warning: Only 3 of 5 nodes are serving", stopped(5, time.Minute)},
		{"notice: Not serving yet: n0", joining("n1", time.Minute)},
		{"warning: Not serving yet: n0", joining("n1", 3*time.Minute)},
		{"warning: Not serving yet: n0", joining("n0", time.Minute)},
		{"notice: The ring differs on n0", func(_ *Survey, r *Report) { r.Health.Ring, r.Health.Started = "another", began }},
		{"", behind(8, time.Second)},
		{"warning: The rules differ on n0", behind(8, time.Minute)},
		{"warning: The rules differ on n0", behind(7, time.Second)},
		{"warning: The rules differ on n0", behind(8, -time.Hour)},
		{"warning: The rules differ on n0", func(s *Survey, r *Report) {
			behind(8, time.Minute)(s, r)
			s.Answers[1].Report.Health.Started = began
		}},
		{"notice: " + denying, crowdAfter(-time.Hour, "tier/free: all.limit: 100 -> 10")},
		{"notice: 20 clients are near the limit of free/all", func(_ *Survey, r *Report) { *r = crowd(20, 2, true) }},
		{`notice: "c0" was denied 1000 times in the last minute`, func(_ *Survey, r *Report) { *r = crowd(1, 1000, false) }},
	} {
		s := survey(t, newNode(), newNode(), newNode())
		c.fault(s, s.Answers[0].Report)
		got := ""
		for _, p := range s.Status().Problems {
			got += fmt.Sprintf("%s: %s", p.Severity, p.Text)
		}
		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
