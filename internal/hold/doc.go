// Package hold is internal machinery that tracks the holds of a node's own requests, and tells an owner which other
// nodes have holds. It has no clock, goroutine or network, so that a simulation runs it.
//
//	registry  the holds of this node's requests, from asking to the answer to their Settle
//	report    what it says of them: to a node that takes a partition over, and each second to all owners
//	requesters   which requesters live
//
// The life of a hold:
//
//  1. Registry.Begin numbers the calls that are to hold, before they are sent.
//  2. The owners enter them (owner/holds.go), or on_failure answers.
//  3. Registry.Conclude takes the verdicts. If the request is refused, what may have been entered is settled with 0.
//  4. Hold.Settle sends the cost. Registry.Due repeats it until Registry.Acknowledge.
//
// internal/algorithm/reserve.go says why no budget is minted, and owner/requesters.go how the reports are used.
// DESIGN.md in this folder has the invariants, and the tests that check them.
//
// This package is part of a node's machinery: programs should use the packages ringlimit (to embed a node),
// client (to call a cluster) and ringlimittest (in tests) instead.
package hold
