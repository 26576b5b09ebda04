// Package adminsim is a part of the test harness that simulates admin writes. Its tests run the code of internal/rulestore/live
// in virtual time, with real data directories, through crashes, restarts, pauses, network partitions and wrong
// clocks. A model then checks the promises that docs/guarantees.md and
// docs/reference/failures.md#rule-changes-and-bans make about admin writes.
//
// A seed fixes the faults and writes of a run, but not the order of goroutines. To run more seeds:
//
//	go test ./chaos/sim/adminsim -adminsim.seeds=2000
package adminsim
