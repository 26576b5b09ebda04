package metrics

import "github.com/ringlimit/ringlimit/internal/observe/meter"

// rulesFileMetrics have a series for each state that a node's configured rules can be in, and one for
// each node that they wait for.
func rulesFileMetrics(read func() (state string, waitsFor []string)) []*meter.Metric {
	return []*meter.Metric{
		meter.Gauges("ringlimit_rules_file",
			"State of this node's rule file: applied, waiting (not all nodes have the changed file yet) or broken (unreadable, invalid or refused). The series for the current state is 1. All three series are 0 if the node was given no rules.",
			[]string{"state"}, func(s *meter.Scrape) {
				current, _ := read()
				for _, state := range []string{"applied", "waiting", "broken"} {
					s.Add(oneIf(state == current), state)
				}
			}),
		meter.Gauges("ringlimit_rules_file_waits_for",
			"1 for each node that is delaying a new rule file. After a restart, a changed file applies only when all nodes have it. A node that left within the last minute can still delay the file.",
			[]string{"id"}, func(s *meter.Scrape) {
				_, waitsFor := read()
				for _, id := range waitsFor {
					s.Add(1, id)
				}
			}),
	}
}
