package usage_test

import (
	"fmt"
	"testing"

	"github.com/ringlimit/ringlimit/internal/rules"
	"github.com/ringlimit/ringlimit/internal/rules/match"
	"github.com/ringlimit/ringlimit/internal/status"
	"github.com/ringlimit/ringlimit/internal/usage"
	"github.com/ringlimit/ringlimit/limit"
)

func ruleForEachRoute(routes int) string {
	file := "tiers:\n  default:\n"
	for i := range routes {
		file += fmt.Sprintf("    - {name: r%d, route_pattern: 'GET /r%[1]d/{id}', algorithm: sliding_window, limit: 100, window: 1m}\n", i)
	}
	return file
}

// useRoutes sends a request to each of the first routes of ruleForEachRoute.
func (w *world) useRoutes(key string, routes int) {
	for i := range routes {
		w.check(limit.Request{Key: key, Route: fmt.Sprintf("GET /r%d/1", i)})
	}
}

func TestUsedCountersCauseNoFurtherMatches(t *testing.T) {
	w := newWorld(t, rules.PlainNames, ruleForEachRoute(30))
	w.useRoutes("alice", 30)
	matches := 0
	w.changeView(func(cfg *usage.Config) {
		newMatches := cfg.NewMatches
		cfg.NewMatches = func() match.Matches {
			matches++
			return newMatches()
		}
	})
	count := func(name string) int {
		matches = 0
		w.find(key(name), limit.Request{})
		w.reset(status.ResetRequest{Subject: key(name), DryRun: true})
		return matches
	}
	if used, unused := count("alice"), count("bob"); used != unused {
		t.Errorf("got %d matches for a client with usage, and %d for one without", used, unused)
	}
}

// BenchmarkManyRules reports the time for each rule. The answers have a row for each.
func BenchmarkManyRules(b *testing.B) {
	alice := limit.Request{Key: "alice"}
	for _, c := range []struct {
		name string
		ask  func(*world)
	}{
		{"usage", func(w *world) { w.report(alice) }},
		{"lookup", func(w *world) { w.find(status.Subject{Name: "alice"}, limit.Request{}) }},
		{"address", func(w *world) { w.find(status.Subject{Name: "192.0.2.1"}, limit.Request{}) }},
		{"reset", func(w *world) { w.reset(status.ResetRequest{Subject: key("alice")}) }},
	} {
		for _, routes := range []int{95, 950} {
			b.Run(fmt.Sprint(c.name, "/", routes), func(b *testing.B) {
				w := newWorld(b, rules.PlainNames, ruleForEachRoute(routes))
				for b.Loop() {
					w.useRoutes("alice", 20)
					c.ask(w)
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*routes), "ns/rule")
			})
		}
	}
}
